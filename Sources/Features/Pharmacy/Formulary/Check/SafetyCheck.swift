/// The rules of a formulary, applied to one patient.
struct SafetyCheck {
    let knowledge: DrugKnowledge
    let patient: MedicationProfile
    /// RxNorm's ingredients of a code, and of an exact name.
    var ingredientsOfCode: [String: [String]] = [:]
    var ingredientsOfName: (String) -> [String] = { _ in [] }

    /// By code, an imported terminology's names of a concept and of those above and below it.
    var relatives: [String: (synonyms: [String], above: [String], below: [String])] = [:]

    typealias Taken = (entry: MedicationProfile.Entry, product: Product)

    /// Shorter unknown words are abbreviations that unrelated medicines share.
    private static let wordLettersMin = 4

    func report(medicine: ProposedMedicine) -> SafetyReport {
        let product = resolve(medicine)
        var report = SafetyReport(
            recognised: product.isRecognised, checkedAs: product.ingredients,
            source: knowledge.label)
        if let death = patient.death {
            report.alert(.deceased, .severe, death.sentence, [death.record])
        }
        noteDoubts(
            product, "The medicine", medicine, "Allergies, interactions, duplicates and dose",
            &report)
        if medicine.text.isEmpty, !medicine.codings.isEmpty, !product.isRecognised {
            report.alert(
                .unreadable, .severe,
                "Unreadable: the medicine has only the code \(medicine.codings[0].code.quoted), "
                    + "so nothing was checked.")
        }
        report.hasUnreadRecords = patient.hasUnreadProblem
        for entry in patient.allergies where !entry.item.deniesAllergies {
            let allergen = resolve(allergy: entry.item)
            noteDoubts(allergen, "The allergy", entry.item, nil, &report)
            if entry.item.text.isEmpty, !allergen.isRecognisedAllergen {
                report.hasUnreadRecords = true
            }
            if let (severity, reason) = reaction(
                to: product, allergen, isSameCode: medicine.sharesCode(with: entry.item))
            {
                report.alert(
                    .allergy, severity, "Allergy: \(entry.sentence) \(reason)", [entry.record])
            }
        }
        let others = patient.medicines.filter {
            !isWardOrder(medicine, for: $0.item) && !isWardOrder($0.item, for: medicine)
        }
        let taken: [Taken] = others.map { ($0, resolve($0.item)) }
        for (entry, current) in taken {
            noteDoubts(
                current, "The current medicine", entry.item, "Interactions and duplicates", &report)
            if entry.item.text.isEmpty, !current.isRecognised { report.hasUnreadRecords = true }
            if let reason = overlap(
                product, current, isSameCode: medicine.sharesCode(with: entry.item),
                isAllergy: false)
            {
                let isRisky = isRiskyDuplicate(medicine, product, of: (entry, current))
                report.alert(
                    .duplicate, isRisky ? .severe : .moderate,
                    "Duplicate therapy: \(entry.sentence) \(reason)", [entry.record])
            }
            noteInteractions(product, current, entry, &report)
        }
        noteFinished(product, &report)
        noteProhibitions(medicine, product, &report)

        // One text may name two medicines.
        var named = product
        named.substances.removeAll { $0.kind != .ingredient }
        while let last = named.substances.popLast() {
            noteInteractions(named, Product(substances: [last]), nil, &report)
        }
        checkDose(medicine, of: product, beside: taken, &report)
        noteCautions(product, &report)
        noteEarlierStops(product, &report)
        noteQuantity(medicine, product, &report)
        for gap in patient.gaps { report.skip(gap) }
        return report
    }

    /// As wide as an allergy, since the order may name a whole group.
    private func noteProhibitions(
        _ medicine: ProposedMedicine, _ product: Product, _ report: inout SafetyReport
    ) {
        for entry in patient.prohibited {
            let barred = resolve(allergy: entry.item)
            noteDoubts(barred, "The prohibited medicine", entry.item, nil, &report)
            guard
                let reason = overlap(
                    product, barred, isSameCode: medicine.sharesCode(with: entry.item),
                    isAllergy: true)
            else { continue }
            report.alert(
                .contraindication, .severe, "Not to be given: \(entry.sentence) \(reason)",
                [entry.record])
        }
    }

    private func noteFinished(_ product: Product, _ report: inout SafetyReport) {
        for (entry, endMs) in patient.finished {
            var past = resolve(entry.item)
            if endMs <= patient.nowMs - MedicationProfile.lingerMs {
                past.substances.removeAll { $0.tags.isDisjoint(with: knowledge.longActing) }
            }
            let before = report.alerts.count
            noteInteractions(product, past, entry, &report)
            // Not in the alert, whose override must outlast the course.
            if report.alerts.count > before {
                report.skip("Whether \(entry.name.quoted) still acts: its course has just ended.")
            }
        }
    }

    func report(allergy: ProposedMedicine) -> SafetyReport {
        var report = SafetyReport(recognised: true, checkedAs: [], source: knowledge.label)
        guard !allergy.deniesAllergies else { return report }
        let allergen = resolve(allergy: allergy)
        report.recognised = allergen.isRecognisedAllergen
        report.checkedAs = allergen.ingredients + allergen.names(.group)
        noteDoubts(allergen, "The allergy", allergy, nil, &report)
        for entry in patient.medicines {
            let current = resolve(entry.item)
            noteDoubts(current, "The current medicine", entry.item, "Allergies", &report)
            if let (severity, reason) = reaction(
                to: current, allergen, isSameCode: allergy.sharesCode(with: entry.item))
            {
                report.alert(
                    .allergy, severity,
                    "Allergy to a current medicine: \(entry.sentence) \(reason)", [entry.record])
            }
        }
        for gap in patient.gaps { report.skip(gap) }
        return report
    }

    /// The current medicines against the allergies and each other, however each was recorded.
    func review() -> SafetyReport {
        let taken: [Taken] = patient.medicines.map { ($0, resolve($0.item)) }
        let names = Set(taken.flatMap(\.product.ingredients)).sorted()
        var report = SafetyReport(
            recognised: !names.isEmpty, checkedAs: names, source: knowledge.label)
        for allergy in patient.allergies where !allergy.item.deniesAllergies {
            let allergen = resolve(allergy: allergy.item)
            noteDoubts(allergen, "The allergy", allergy.item, nil, &report)
            for (entry, current) in taken {
                guard
                    let (severity, reason) = reaction(
                        to: current, allergen, isSameCode: allergy.item.sharesCode(with: entry.item)
                    )
                else { continue }
                report.alert(
                    .allergy, severity,
                    "\(entry.name.quoted) conflicts with an allergy: \(allergy.sentence) \(reason)")
            }
        }
        for (place, (entry, current)) in taken.enumerated() {
            noteDoubts(current, "The medicine", entry.item, "Allergies and interactions", &report)
            noteCautions(current, &report)
            for other in taken[..<place] { noteInteractions(current, other.product, nil, &report) }
        }
        for gap in patient.gaps + ["Doses and duplicates."] { report.skip(gap) }
        return report
    }

    /// In a list of allergies, "pen" is no device.
    private func resolve(allergy: ProposedMedicine) -> Product {
        var allergen = resolve(allergy)
        if allergen.ingredients.isEmpty {
            allergen.described += allergy.codings.flatMap { relatives[$0.code]?.below ?? [] }
                .flatMap(knowledge.substances(named:)).filter { $0.kind == .ingredient }
        }
        let parts = Tokens(allergy.text).items.split { [",", ";", "/", "+", "and"].contains($0) }
        if parts.contains(where: { $0.first == "pen" }) {
            for meant in knowledge.product("penicillins").substances {
                allergen.add(Substance(kind: .lookAlike, name: meant.name, tags: meant.tags))
            }
        }
        return allergen
    }

    /// Everything that the text, the other names and the codes stand for.
    func resolve(_ item: ProposedMedicine) -> Product {
        var product = knowledge.product(item.text, lookUp: ingredientsOfName)
        let coded = item.rxNormCodes.flatMap { ingredientsOfCode[$0] ?? [] }
        for name in coded { knowledge.add(ingredient: name, to: &product) }
        for name in item.otherNames {
            let other = knowledge.product(name, lookUp: ingredientsOfName)
            for substance in other.substances { product.add(substance) }
            product.corrections += other.corrections
        }
        for (synonyms, above, _) in item.codings.compactMap({ relatives[$0.code] }) {
            let same = synonyms.flatMap(knowledge.substances(named:))
            if !same.isEmpty, synonyms.contains(item.text) {
                product.substances.removeAll { $0.kind == .unknown || $0.kind == .lookAlike }
            }
            for substance in same { product.add(substance) }
            // As tags, since an allergy to one antibiotic is not one to all.
            let tags =
                same.isEmpty && !product.isRecognised
                ? Set(above.flatMap(knowledge.substances(named:)).flatMap(\.tags)) : []
            if !tags.isEmpty {
                product.substances.append(
                    Substance(kind: .unknown, name: synonyms[0].lowercased(), tags: tags))
            }
        }
        if product.substances.allSatisfy({ !$0.tags.isDisjoint(with: knowledge.local) }) {
            let routes = Directions(Tokens(item.dose ?? "")).routes
                .union([product.route].compactMap(\.self))
            product.staysLocal = !routes.isEmpty && routes.isSubset(of: Vocabulary.localRoutes)
        }
        return product
    }

    /// - Parameter checks: what a medicine misses if it is unknown; `nil` for an allergy.
    private func noteDoubts(
        _ product: Product, _ role: String, _ item: ProposedMedicine, _ checks: String?,
        _ report: inout SafetyReport
    ) {
        let subject = "\(role) \(item.name.quoted)"
        for (typed, read) in product.corrections {
            report.skip(
                "\(subject): \(typed.quoted) was read as \(read). "
                    + "If something else is meant, that was not checked."
            )
        }
        guard !(checks == nil ? product.isRecognisedAllergen : product.isRecognised) else { return }
        let unknown = (product.names(.unknown) + (checks == nil ? [] : product.names(.group)))
            .joined(separator: " ")
        let isPart =
            !unknown.isEmpty
            && (!product.ingredients.isEmpty || checks == nil && !product.names(.group).isEmpty)
        let similar = product.names(.lookAlike).joined(separator: " or ")
        report.skip(
            subject + (isPart ? ": \(unknown.quoted)" : "") + " is not in the formulary. "
                + (checks.map { "\($0) need your own check." } ?? "Check it yourself.")
                + (similar.isEmpty ? "" : " Is \(similar) meant?"))
    }

    /// Certain pairs before those that rest on a resemblance.
    private func pairs(_ one: [Substance], _ other: [Substance]) -> [(
        Substance, Substance, proviso: String
    )] {
        let all = one.flatMap { first in
            other.map { (first, $0, proviso: first.proviso + $0.proviso) }
        }
        return all.filter(\.proviso.isEmpty) + all.filter { !$0.proviso.isEmpty }
    }

    private func overlap(_ product: Product, _ other: Product, isSameCode: Bool, isAllergy: Bool)
        -> String?
    {
        var found: String?
        let mayShareWord = isAllergy || product.ingredients.isEmpty || other.ingredients.isEmpty
        for (one, two, proviso) in pairs(
            product.substances, other.substances + (isAllergy ? other.described : []))
        {
            if found != nil, !proviso.isEmpty { break }
            if one.name == two.name, one.kind != .unknown {
                return "(same substance).\(proviso)"
            }
            if one.name == two.name, mayShareWord, one.name.count >= Self.wordLettersMin {
                return "(both name \(one.name.quoted))."
            }
            let shared = one.tags.intersection(two.tags).filter {
                knowledge.classes.contains($0) || $0 == one.name || $0 == two.name
            }
            if let group = shared.min() { found = "(same group, \(group)).\(proviso)" }
        }
        return isSameCode ? "(same substance)." : found
    }

    func reaction(to product: Product, _ allergen: Product, isSameCode: Bool) -> (
        SafetyAlert.Severity, String
    )? {
        if let found = overlap(product, allergen, isSameCode: isSameCode, isAllergy: true) {
            return (.severe, found)
        }
        return pairs(product.substances, allergen.substances + allergen.described).flatMap {
            one, two, proviso in
            knowledge.crossReactions.joining(one, two).map {
                ($0.severity, "(cross-reactivity with \(one.name): \($0.text)).\(proviso)")
            }
        }.min { $0.0.rank < $1.0.rank }
    }

    private func noteInteractions(
        _ product: Product, _ current: Product, _ entry: MedicationProfile.Entry?,
        _ report: inout SafetyReport
    ) {
        let origin = entry.map { " \($0.sentence)." } ?? ""
        let isTopical = product.staysLocal || current.staysLocal
        for (one, two, proviso) in pairs(product.substances, current.substances)
        where one.name != two.name {
            let rules = knowledge.interactions.joining(one, two)
            guard let worst = rules.map(\.severity).min(by: { $0.rank < $1.rank }) else { continue }
            var seen = Set<String>()
            let gravest = rules.filter { $0.severity == worst && seen.insert($0.text).inserted }
            let effects = gravest.map(\.text).joined(separator: "; ")
            report.alert(
                .interaction, isTopical && worst == .severe ? .moderate : worst,
                "Interaction of \(one.name) with \(two.name): \(effects).\(origin)\(proviso)"
                    + (isTopical ? " Little is absorbed by this route." : ""),
                entry.map { [$0.record] } ?? [], source: gravest.last?.origin.source)
        }
    }
}

extension Product {
    /// An allergy may also be to a whole group, or to something that is no medicine.
    fileprivate var isRecognisedAllergen: Bool {
        names(.unknown).isEmpty && (namesAllergen || !substances.isEmpty)
    }
}
