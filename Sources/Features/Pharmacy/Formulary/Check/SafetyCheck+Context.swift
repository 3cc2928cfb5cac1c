import CairnKit

/// The rules about the patient's condition.
extension SafetyCheck {
    /// Beginnings of words in the reason for a stop.
    private static let adverse = Vocabulary.set(
        """
        acidos advers agranulo allerg anaphyla angioe angioo arrhyth bleed bradyc bronchosp cough
        dress dyston haemorrh hemorrh hepat hives hyperk hypersens hypogly hyponat intoler itch
        jaundice kidney liver myalg myopath myosit neutropen oedema pancreat rash react renal rhabdo
        seizure side sjs steven swell swollen tendon thrombocyto toxic urticar wheez
        """)
    private static let ordinary = Vocabulary.set(
        "changed complete duplicate error finish longer renew replace resolved")
    /// In months.
    private static let childbearing = 12.0 * 12..<55 * 12

    /// What the rules about a product ask of the records.
    func factors(of product: Product) -> Set<String> {
        let isRenal = product.ingredients.contains {
            knowledge.allLimits(of: $0).contains { $0.bands["egfr"] != nil }
        }
        return Set(
            product.substances.flatMap { knowledge.cautions(about: $0.tags) }.map(\.trigger.factor)
                + (isRenal ? [PatientFact.eGFR] : []))
    }

    func noteCautions(_ product: Product, _ report: inout SafetyReport) {
        for substance in product.substances {
            var told = Set<String>()
            for (rule, trigger) in knowledge.cautions(about: substance.tags).sorted(by: {
                $0.rule.severity?.rank ?? 0 < $1.rule.severity?.rank ?? 0
            }) {
                let fact = patient.facts.first { $0.factor == trigger.factor }
                let value = trigger.factor == Caution.Trigger.age ? patient.ageMonths : fact?.value
                var isOld = false
                if case .result(let test) = knowledge.factors[trigger.factor] {
                    isOld = fact?.atMs ?? .min < patient.nowMs - test.recentMs
                }
                if rule.severity == .severe, fact == nil || isOld, !product.staysLocal {
                    noteUnknown(trigger.factor, &report)
                }
                guard
                    trigger.range.map({ range in value.map(range.contains) == true })
                        ?? (fact != nil), let severity = rule.severity,
                    told.insert(trigger.factor).inserted
                else { continue }
                report.alert(
                    .contraindication,
                    severity == .severe && (isOld || product.staysLocal) ? .moderate : severity,
                    "Caution with \(substance.name): \(rule.text)."
                        + (fact.map { " \($0.sentence)." } ?? "") + substance.proviso,
                    fact?.records ?? [], source: rule.origin.source)
            }
        }
    }

    private func noteUnknown(_ factor: String, _ report: inout SafetyReport) {
        guard patient.sought.contains(factor) else { return }
        switch knowledge.factors[factor] {
        case .result(let test):
            report.skip("No recent result of \(test.names[0].quoted) was found.")
        case .genotype(let genotype):
            report.skip(
                "No risk genotype of \(genotype.gene) was found, which does not rule one out.")
        default:
            guard factor == PatientFact.pregnancy, patient.isFemale != false,
                patient.ageMonths.map(Self.childbearing.contains) != false
            else { return }
            report.skip("No pregnancy is recorded. Ask the patient.")
        }
    }

    /// A reason that is neither plainly adverse nor plainly ordinary is shown, and does not
    /// interrupt.
    func noteEarlierStops(_ product: Product, _ report: inout SafetyReport) {
        for (entry, reason) in patient.stopped {
            var tokens = Tokens(reason)
            tokens.replace("not|poorly|cannot tolerated|tolerate") { _, _ in ["intolerance"] }
            tokens.take("no|without adverse|side|reaction|rash")
            let words = tokens.items
            func has(_ stems: Set<String>) -> Bool {
                words.contains { stems.contains(where: $0.hasPrefix) }
            }
            guard has(Self.adverse) || !has(Self.ordinary),
                let (severity, how) = reaction(to: product, resolve(entry.item), isSameCode: false)
            else { continue }
            // A lower dose of the same medicine has been tolerated since.
            let goesOn =
                reason.hasPrefix("Changed: ")
                && (patient.medicines + patient.finished.map(\.entry)).contains {
                    $0.record != entry.record
                        && resolve($0.item).ingredients == resolve(entry.item).ingredients
                }
            let isAdverse = has(Self.adverse) && !goesOn
            report.alert(
                .contraindication, severity == .severe && !isAdverse ? .moderate : severity,
                "Stopped earlier because of \(reason.quoted): \(entry.sentence) \(how)",
                [entry.record])
        }
    }

    /// Compares one supply with what the directions use up, or else the dose limits allow.
    func noteQuantity(
        _ medicine: ProposedMedicine, _ product: Product, _ report: inout SafetyReport
    ) {
        guard let (count, unit) = medicine.quantity else { return }
        let rule = knowledge.supply(product.groups)
        let word = Tokens(unit).canonical.items.first ?? "tablet"
        var daily = knowledge.usage(of: medicine).flatMap { $0.counts(word) ? $0.perDay : nil }
        if daily == nil, let name = product.ingredients.first,
            let strength = product.strength(of: name),
            strength.per ?? "tablet" == (word == "capsule" ? "tablet" : word)
        {
            daily = knowledge.limits[name]?.flatMap(\.maxima).filter {
                !$0.isPerKg && $0.span != .dose && $0.amount.unit == strength.amount.unit
            }
            .map { $0.amount.value / ($0.span == .week ? 7 : 1) / strength.amount.value }.max()
        }
        guard let daily, daily > 0 else {
            if rule != nil { report.skip("The quantity: it is not known how long it lasts.") }
            return
        }
        let days = (count / daily).rounded()
        let most = rule?.days ?? 366
        guard days > Double(most) else { return }
        // Packs come in fixed sizes.
        report.alert(
            .dose, days > 2 * Double(most) ? .severe : .moderate,
            "Quantity: \(count.short) is enough for \(days.short) days, above the limit of "
                + "\(most).",
            source: rule?.origin.source)
    }
}
