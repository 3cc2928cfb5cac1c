/// What an import takes away.
extension DrugKnowledge {
    /// The lines whose rules another formulary removes or weakens for any medicine, each with an
    /// example.
    func weakened(in new: DrugKnowledge) -> [String] {
        let medicines = Set(names.values.filter { $0.kind == .medicine }.flatMap(\.targets))
            .sorted()
        var lost: [String: String] = [:]
        for rules in [\DrugKnowledge.interactions, \.crossReactions] {
            let kept = new.pairs(new[keyPath: rules])
            for (pair, rule) in pairs(self[keyPath: rules])
            where kept[pair]?.severity.rank ?? .max > rule.severity.rank {
                lost[rule.origin.line] = min(lost[rule.origin.line] ?? pair, pair)
            }
        }
        for name in medicines.reversed() {
            let before = tags[name] ?? []
            let after = new.tags[name] ?? []
            for line in weakenedCautions(name, in: new) + weakenedDoses(name, in: new) {
                lost[line] = name
            }
            for (kind, groups) in [
                ("class", \DrugKnowledge.classes), ("high-risk", \.highRisk),
                ("long-acting", \.longActing),
            ] {
                for group in before.intersection(self[keyPath: groups]).subtracting(
                    after.intersection(new[keyPath: groups]))
                { lost["\(kind) | \(group)"] = name }
            }
            if let rule = supply(before), new.supply(after)?.days ?? .max > rule.days {
                lost[rule.origin.line] = name
            }
        }
        return lost.map { "\($0.key) (as for \($0.value))" }.sorted()
    }

    /// The site's rule, or else the strictest.
    func supply(_ tags: Set<String>) -> (medicines: Set<String>, days: Int, origin: Origin)? {
        let rules = supplies.filter { !$0.medicines.isDisjoint(with: tags) }
        return rules.last(where: \.origin.isSites) ?? rules.min { $0.days < $1.days }
    }

    /// The gravest rule in force for each pair.
    private func pairs(_ rules: [Rule]) -> [String: Rule] {
        var pairs: [String: Rule] = [:]
        for rule in rules {
            let sides = [rule.sides.0, rule.sides.1].map { side in
                tags.filter { !$0.value.isDisjoint(with: side) }.keys
            }
            for one in sides[0] {
                for other in sides[1] {
                    let key = "\(min(one, other)) with \(max(one, other))"
                    if let known = pairs[key], known.origin.isSites == rule.origin.isSites,
                        known.severity.rank <= rule.severity.rank
                    {
                        continue
                    }
                    pairs[key] = rule
                }
            }
        }
        return pairs.filter { !$0.value.isLifted }
    }

    private func weakenedCautions(_ name: String, in new: DrugKnowledge) -> [String] {
        let kept = new.cautions(about: new.tags[name] ?? [])
        return cautions(about: tags[name] ?? []).filter { rule, trigger in
            !kept.contains { other in
                other.trigger.factor == trigger.factor
                    && other.rule.severity?.rank ?? 0 <= rule.severity?.rank ?? 0
                    && other.trigger.range.flatMap { trigger.range?.clamped(to: $0) }
                        == trigger.range
            }
        }.map(\.rule.origin.line)
    }

    private func weakenedDoses(_ name: String, in new: DrugKnowledge) -> [String] {
        let before = allLimits(of: name)
        let after = new.allLimits(of: name)
        let added = after.filter { !before.map(\.origin.line).contains($0.origin.line) }
        return before.filter { old in
            let same = after.filter {
                $0.bands == old.bands && $0.naiveTo == old.naiveTo
                    && Set($0.routes).isSuperset(of: old.routes)
            }
            return old.losesARule(in: same)
                || old.maxima.contains { most in
                    func holds(_ limit: DoseLimit) -> Bool {
                        limit.maxima.contains {
                            $0.span == most.span && $0.isPerKg == most.isPerKg
                                && $0.amount.unit == most.amount.unit
                                && $0.amount.value <= most.amount.value
                        }
                    }
                    return !same.contains(where: holds)
                        || added.contains {
                            $0.replaces(most, of: old) && $0.overlaps(old) && !holds($0)
                        }
                }
        }.map(\.origin.line)
    }
}

extension DoseLimit {
    /// Whether it has a rule beside its maxima that none of these keeps.
    fileprivate func losesARule(in others: [DoseLimit]) -> Bool {
        let flags: [KeyPath<DoseLimit, Bool>] = [
            \.isWeekly, \.isAvoided, \.isFatal, \.mustBeDiluted, \.needsUnitsInFull,
        ]
        if flags.contains(where: { flag in
            self[keyPath: flag] && !others.contains { $0[keyPath: flag] }
        }) {
            return true
        }
        return [\DoseLimit.perHour, \.perMillilitre].contains { bound in
            guard let most = self[keyPath: bound]?.value else { return false }
            return !others.contains { $0[keyPath: bound]?.value ?? .infinity <= most }
        }
    }

    fileprivate func overlaps(_ other: DoseLimit) -> Bool {
        routes.contains(where: other.routes.contains)
            && bands.allSatisfy { unit, ranges in
                other.bands[unit]?.contains { range in ranges.contains { $0.overlaps(range) } }
                    ?? true
            }
    }
}
