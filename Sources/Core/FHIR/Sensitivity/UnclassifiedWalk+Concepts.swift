/// Codes and their names.
extension UnclassifiedWalk {
    mutating func visit(
        concept value: JSONView, named name: String, in parent: TypeLayout, _ place: Place
    ) {
        let concept = CodeableConceptView(json: value)
        // A symptom of an allergy goes in any words, unless they are known to be sensitive.
        if name == "manifestation", place.path.first == .name("reaction") {
            if isTelling(concept) { add(.text(concept.displayText ?? ""), place) }
            return
        }
        let isMedicine =
            ["medicationCodeableConcept", "vaccineCode"].contains(name)
            || parent.name.hasPrefix("Medication")
                && ["code", "itemCodeableConcept"].contains(name)
        if isMedicine {
            visit(medicine: concept, place)
        } else {
            visit(codings: concept.codings, text: concept.text, place)
        }
        let isNamed = concept.codings.contains { knows($0) && ($0.display ?? concept.text) != nil }
        for (index, coding) in value.items("coding").enumerated() {
            // The text is the name of the known code, and then cannot vouch for another.
            let name = coding["display"]?.string ?? (isNamed && !isMedicine ? nil : concept.text)
            // Beside a standard code with its name, another code only repeats it.
            let isSpare = isNamed && !knows(CodingView(json: coding))
            let most: Unclassified.Weight = isSpare ? .incidental : .topic
            visit(
                coding: coding, isMedicine: isMedicine, name: name,
                place.at(.name("coding")).at(.index(index)).weighing(atMost: most))
        }
        omit(membersOf: value, besides: ["coding", "text"], place)
        guard let text = concept.text else { return }
        // People type what they like beside a code.
        let isRepeated = concept.codings.contains { $0.display == text }
        guard isRepeated || text.utf8.count <= Self.termBytesMax else {
            return add(.text(text), place.at(.name("text")).weighing(atMost: .statement))
        }
        add(
            caption: text, of: concept.codings.first(where: isStandard), isMedicine,
            place.at(.name("text")).weighing(atMost: isRepeated ? .caption : .statement))
    }

    /// Notes a concept that has no known code.
    mutating func visit(codings: [CodingView], text: String?, _ place: Place) {
        let name = text ?? codings.lazy.compactMap(\.display).first ?? ""
        // An administrative code, such as "other", says nothing about the text beside it.
        let isKnown = codings.contains {
            knows($0)
                || $0.system.map(Self.isAdministrative) == true
                    && (text == nil || text == $0.display)
        }
        // Where the record can go without the concept, its texts and codes are judged one by one.
        guard !isKnown, min(place.weight, place.limit) == .topic else { return }
        if let coding = codings.first(where: { rules.judges($0.json) }) {
            return add(unlisted(coding, name: coding.display ?? text), place)
        }
        guard name.isEmpty || !OrdinaryWords.make(name) else { return }
        guard name.utf8.count <= Self.termBytesMax else { return add(.text(name), place) }
        let coding = codings.first
        add(.term(name, system: coding?.system ?? "", code: coding?.code ?? ""), place)
    }

    /// - Parameter name: what the code is called, if not by its `display`.
    mutating func visit(
        coding value: JSONView, isMedicine: Bool, name: String? = nil, keepsCode: Bool = false,
        _ outer: Place
    ) {
        let coding = CodingView(json: value)
        let place = outer.weighing(atMost: .caption)
        let system = coding.system ?? ""
        let code = coding.code ?? ""
        let isNumbered = OrdinaryWords.isSerial(code)
        let isKnown =
            Self.isAdministrative(system)
            || knows(coding) || isNumbered && system == Self.cvx
            || system.isEmpty && code.first?.isNumber != true && OrdinaryWords.make(code)
        if !isKnown, !keepsCode {
            let part: Unclassified =
                isMedicine && isNumbered
                ? .medicine(name ?? "") : unlisted(coding, name: name ?? coding.display)
            for element in ["system", "code", "version"] { add(part, place.at(.name(element))) }
        }
        if let version = coding.json["version"]?.string, !version.hasPrefix(system + "/") {
            add(serial: version, place.at(.name("version")).weighing(atMost: .incidental))
        }
        omit(
            membersOf: value, besides: ["system", "code", "version", "display", "userSelected"],
            place)
        guard let display = coding.display, !isKnown || display.lowercased() != code.lowercased()
        else { return }
        add(caption: display, of: coding, isMedicine, place.at(.name("display")))
    }

    /// The rules classify most substances of ATC and all vaccines. The formulary judges by names.
    private mutating func visit(medicine concept: CodeableConceptView, _ place: Place) {
        let name = concept.displayText ?? ""
        guard name.utf8.count <= Self.termBytesMax || concept.text == nil else {
            return add(.text(name), place)
        }
        let isCoded = concept.codings.contains {
            $0.system == Self.cvx
                || Self.atc.contains($0.system ?? "") && $0.code?.count == "N02BE01".count
                    && knows($0)
        }
        add(.medicine(name, isCoded: isCoded), place)
    }

    /// A code that no built-in list has. A standard one comes with its name, if that may vouch for
    /// it or has labelled the record.
    private func unlisted(_ coding: CodingView, name: String?) -> Unclassified {
        let text = name ?? ""
        let counts =
            rules.judges(coding.json) && OrdinaryWords.isSerial(coding.code ?? "")
            && (OrdinaryWords.vouches(text) || !rules.words.classes(of: text).isEmpty)
        return .term(counts ? text : "", system: coding.system ?? "", code: coding.code ?? "")
    }

    private func knows(_ coding: CodingView) -> Bool {
        rules.judges(coding.json)
            && OrdinaryCodes.knows(coding.code ?? "", of: coding.system ?? "")
    }

    /// Whether it has a sensitive code or a keyword.
    private func isTelling(_ concept: CodeableConceptView) -> Bool {
        !rules.words.classes(of: concept.text ?? "").isEmpty
            || concept.codings.contains { coding in
                !rules.words.classes(of: coding.display ?? "").isEmpty
                    || rules[coding.system ?? ""]?.classes(of: coding.code ?? "").isEmpty == false
            }
    }

    func isStandard(_ coding: CodingView) -> Bool {
        rules.judges(coding.json) || coding.system == Self.cvx
    }

    static let cvx = "http://hl7.org/fhir/sid/cvx"
    private static let atc = Set(SensitivityRules.systems.filter { $0.0 == "atc" }.map(\.1))
}
