/// Visits every value of a resource along with its datatype, and notes the `Unclassified` ones.
struct UnclassifiedWalk {
    private(set) var findings: [Unclassified.Finding] = []
    let rules = SensitivityTable.shared

    /// Where the walk is, and what a part weighs there.
    struct Place {
        var path: [ElementPath.Step] = []
        var weight = Unclassified.Weight.topic
        /// The most that anything below may weigh.
        var limit = Unclassified.Weight.topic
        /// Whether it is within an element that goes whole or not at all, which `path` then names.
        var isIndivisible = false
        /// Whether only people's ids are looked for.
        var isExempt = false
        /// Whether it is within one of Cairn's extensions.
        var isCairns = false
        /// Whether it is within a Patient's own elements, by which she is identified.
        var isIdentity = false

        func at(_ step: ElementPath.Step) -> Place {
            var place = self
            if !isIndivisible { place.path.append(step) }
            return place
        }

        func weighing(atMost most: Unclassified.Weight) -> Place {
            var place = self
            place.limit = min(limit, most)
            return place
        }
    }

    mutating func visit(root resource: JSONView) {
        let type = resource["resourceType"]?.string ?? ""
        let labels = resource["meta"]?["security"]?.elementsOrSelf
        var place = Place()
        place.isExempt =
            type == "Coverage" || labels?.contains(where: SensitivityLabel.isDeclassified) == true
        if type == "AllergyIntolerance" { place.limit = .statement }
        visit(resource: resource, place)
    }

    private mutating func visit(resource: JSONView, _ place: Place) {
        guard let type = resource["resourceType"]?.string.flatMap(TypeLayout.init(resourceType:))
        else { return add(.text(""), place) }
        let isParty =
            type.name == "Patient" || !place.path.isEmpty && Self.parties.contains(type.name)
        var inner = isParty ? place.weighing(atMost: .incidental) : place
        inner.isIdentity = type.name == "Patient" && place.path.isEmpty
        visit(members: resource, of: type, inner)
    }

    private mutating func visit(members object: JSONView, of parent: TypeLayout, _ outer: Place) {
        let owner = parent.name
        for (key, value) in object.members {
            guard let name = key.string, name != "resourceType" else { continue }
            var place = outer.at(.name(name))
            if Self.coded.contains(owner), !Self.topics.contains(name) { place.weight = .statement }
            if Self.directions.contains(name) { place = place.weighing(atMost: .statement) }
            if Self.qualifiers.contains(name) { place = place.weighing(atMost: .incidental) }
            if Self.essential[owner]?.contains(name) == true, place.path.first != .name("contained")
            {
                place.isExempt = true
            }
            // Whom a patient names, such as a probation officer, can tell as much as a diagnosis.
            if owner == "Patient", name == "contact" { add(.text(""), place) }
            let type = name.hasPrefix("_") ? TypeLayout.element : parent.element(named: name)?.type
            guard let type else {
                add(.text(""), place)
                continue
            }
            guard value.kind == .array else {
                visit(value, as: type, named: name, in: parent, place)
                continue
            }
            for (index, item) in value.elements.enumerated() {
                visit(item, as: type, named: name, in: parent, place.at(.index(index)))
            }
        }
    }

    private mutating func visit(
        _ value: JSONView, as type: TypeLayout, named name: String, in parent: TypeLayout,
        _ place: Place
    ) {
        switch type.name {
        case "string", "markdown", "id", "uri", "url", "canonical":
            visit(value.string ?? "", as: type.name, named: name, in: parent, place)
        case "Annotation":
            add(.text(value["text"]?.string ?? ""), place)
            var author = place
            author.isExempt = true
            visit(members: value, of: type, author)
        case "Attachment", "base64Binary": add(file: value["title"]?.string ?? "", place)
        case "Narrative":
            let text = value["div"]?.string ?? ""
            guard value["status"]?.isString("additional") == true else {
                return add(wording: text, place.weighing(atMost: .incidental))
            }
            add(.text(text), place)
        case "Coding":
            let coding = CodingView(json: value)
            // Dropping a security label would lower the record's protection.
            if name != "security", name != "tag" || coding.display != nil {
                visit(codings: [coding], text: nil, place)
            }
            visit(coding: value, isMedicine: false, keepsCode: name == "security", place)
        case "CodeableConcept": visit(concept: value, named: name, in: parent, place)
        case "Reference": visit(reference: value, as: type, named: name, place)
        case "Identifier": visit(identifier: value, as: type, in: parent, place)
        case "Extension": visit(extension: value, as: type, place)
        case "code": visit(code: value.string ?? "", named: name, in: parent, place)
        default:
            if type.form == .anyResource {
                visit(resource: value, place)
            } else if type.form == .complex {
                visit(members: value, of: type, place)
            } else if !Self.wordless.contains(type.name) {
                add(.text(""), place)
            }
        }
    }

    /// A code from one of the standard's closed lists passes, since those are enforced on writing.
    private mutating func visit(
        code: String, named name: String, in parent: TypeLayout, _ place: Place
    ) {
        guard FHIRDefinitions.shared.rules(of: name, in: parent.name)?.valueSet == nil,
            !place.isCairns
        else { return }
        let most: Unclassified.Weight =
            name == "language" ? .incidental : parent.isExtension ? .topic : .caption
        add(serial: code, place.weighing(atMost: most))
    }

    private mutating func visit(
        _ text: String, as type: String, named name: String, in parent: TypeLayout, _ place: Place
    ) {
        let incidental = place.weighing(atMost: .incidental)
        // Other records refer to a resource by its id. The rest was judged with its parent.
        let isStructural =
            name == "id" && parent.isResource || name == "system" && Self.isNeutral(text)
            || parent.isExtension && name == "url"
            || parent.name == "Identifier" && name == "value"
            || parent.name == "Reference"
                && (["display", "reference"].contains(name)
                    || FHIRDefinitions.shared.isResourceType(text))
        let isInert = Self.inertTypes.contains(parent.name) && name != "id" && !place.isIndivisible
        if isInert, !place.isIdentity, parent.name != "SampledData" {
            // Somebody else's name or address can show where she is treated.
            add(serial: text, incidental)
        } else if isInert, parent.name == "ContactPoint", !Self.isAddress(text) {
            add(wording: text, incidental)
        }
        guard !isStructural, !isInert else { return }
        if type != "string", text.containsBytes(of: "Binary/") {
            add(file: "", place)
        } else if !["string", "markdown"].contains(type) || name == "id"
            || Self.serials.contains(name)
        {
            if !Self.isAdministrative(text) { add(serial: text, incidental) }
        } else if name == "unit" {
            add(wording: text, place.weighing(atMost: .caption))
        } else if place.limit < .topic {
            add(wording: text, place)
        } else {
            add(term: text, place)
        }
    }

    private mutating func visit(extension value: JSONView, as type: TypeLayout, _ outer: Place) {
        let url = value["url"]?.string ?? ""
        var place = Self.isBookkeeping(url) ? outer.weighing(atMost: .incidental) : outer
        place.isIndivisible = true
        if url.hasPrefix("urn:cairn:") { place.isCairns = true }
        // Its URL alone can state a finding. A part of an extension has a plain name.
        let isKnown =
            Self.extensions.contains(url)
            || url.hasPrefix("urn:cairn:") && Self.isAdministrative(url)
        if url.contains(":") || !outer.isIndivisible, !isKnown {
            add(.term("", system: url, code: url), place)
        }
        visit(members: value, of: type, place)
    }

    private mutating func visit(
        identifier: JSONView, as type: TypeLayout, in parent: TypeLayout, _ outer: Place
    ) {
        let place = outer.weighing(atMost: .incidental)
        let text = identifier["value"]?.string ?? ""
        if identifier["system"]?.isString("urn:cairn:person") == true {
            let isAccount = ["Patient", "RelatedPerson"].contains(parent.name)
            add(.person(isAccount ? "" : text), place)
        } else {
            add(serial: text, place)
        }
        // Her records are matched by her identifiers, so only one with a keyword stays.
        if place.isIdentity, hasKeyword(identifier: identifier) {
            var screened = place
            screened.isExempt = false
            add(.text(""), screened)
        }
        visit(members: identifier, of: type, place)
    }

    private func hasKeyword(identifier: JSONView) -> Bool {
        let words = String(decoding: identifier.rawBytes, as: UTF8.self).replacing("-", with: " ")
        return !rules.words.classes(of: words).isEmpty
    }

    private mutating func visit(
        reference: JSONView, as type: TypeLayout, named name: String, _ place: Place
    ) {
        let literal = reference["reference"]?.string ?? ""
        let display = reference["display"]?.string
        let shown = place.at(.name("display"))
        if literal.containsBytes(of: "Binary/") { return add(file: display ?? "", place) }
        visit(members: reference, of: type, place)
        if name == "medicationReference" {
            if case .relative("Medication", let id, _) = ReferenceTarget(literal) {
                add(.medication(id: id), place)
            } else if !literal.hasPrefix("#") {
                add(.medicine(display ?? ""), place)
            }
            if let display { add(.medicine(display), shown.weighing(atMost: .caption)) }
        } else if let display, Self.reasons.contains(name) {
            add(term: display, shown)
        } else if let display, !OrdinaryWords.make(display) {
            let isTelling = !rules.words.classes(of: display).isEmpty
            add(
                isTelling ? .text(display) : .name(display, reference: literal),
                shown.weighing(atMost: .incidental))
        }
    }

    // MARK: Findings

    mutating func add(_ part: Unclassified, _ place: Place) {
        if case .person = part {} else if place.isExempt { return }
        findings.append(
            Unclassified.Finding(
                part: part, weight: min(place.weight, place.limit), path: place.path))
    }

    /// Whoever reads a record may read its files, so it stays with them.
    private mutating func add(file title: String, _ outer: Place) {
        var place = outer
        place.weight = .topic
        add(.file(title), place)
    }

    /// Notes the ids and extensions of a concept or a coding.
    mutating func omit(
        membersOf value: JSONView, besides known: Set<String>, _ place: Place
    ) {
        for (key, member) in value.members where !known.contains(key.string ?? "") {
            let text = String(decoding: member.rawBytes, as: UTF8.self)
            add(wording: text, place.at(.name(key.string ?? "")).weighing(atMost: .incidental))
        }
    }

    mutating func add(
        caption text: String, of coding: CodingView?, _ isMedicine: Bool, _ place: Place
    ) {
        let isVaccine = coding?.system == Self.cvx
        let isName =
            (isVaccine || !isMedicine) && coding.map(isStandard) == true
            && OrdinaryWords.name(text, isVaccine: isVaccine)
        guard !isName, !OrdinaryWords.make(text) else { return }
        let term = Unclassified.term(text, system: coding?.system ?? "", code: coding?.code ?? "")
        add(isMedicine ? .medicine(text) : term, place)
    }

    private mutating func add(term text: String, _ place: Place) {
        guard !OrdinaryWords.make(text) else { return }
        let isShort = text.utf8.count <= Self.termBytesMax
        add(isShort ? .term(text, system: "", code: "") : .text(text), place)
    }

    /// Text that gives its record no label. No rule of a member vouches for a keyword in it.
    private mutating func add(wording text: String, _ place: Place) {
        guard !OrdinaryWords.make(text) else { return }
        let isTelling = !rules.words.classes(of: text).isEmpty
        add(isTelling ? .text(text) : .term(text, system: "", code: ""), place)
    }

    mutating func add(serial text: String, _ place: Place) {
        if !OrdinaryWords.isSerial(text) { add(wording: text, place) }
    }
}
