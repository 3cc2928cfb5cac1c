package import LedgerCore

extension AccessRule {
    /// Whether anybody whom the rule speaks to may be let read a record with data of this sort.
    /// What nobody could read is not handed over at all.
    ///
    /// - Parameters:
    ///   - contexts: as `AccessQuestion.contexts`.
    ///   - dataMs: when what it says was so; `nil`: it says nothing any more.
    package func mayReach(
        _ record: Identifier, in contexts: [Identifier] = [], _ sensitivity: Choice<Sensitivity>,
        dataMs: Int64?
    ) -> Bool {
        isAbout(record, in: contexts) && sensitivity.isPermitted(by: provision.sensitivity)
            && !sensitivity.isForbidden(by: untouched)
            && dataMs.map(provision.isFrom) ?? true
            && !exceptions.contains { part in
                part.whom == provision.whom && part.isAbout(record, in: contexts)
                    && provision.purposes.isCovered(by: part.purposes)
                    && part.operations.contains(.read)
                    && (part.sensitivity.isEmpty || sensitivity.isForbidden(by: part.sensitivity))
                    && dataMs.map(part.isFrom) ?? !part.hasPeriod
            }
    }

    /// The same for what was handed over by it: which records that are was chosen where they are
    /// kept, and files go with the records that name them.
    package var ofWhatCame: AccessRule {
        var rule = self
        (rule.records, rule.contexts) = ([], [])
        rule.exceptions.removeAll { !$0.contexts.isEmpty }
        return rule
    }

    /// Whether an objection keeps data of this sort from all whom something reaches that is for
    /// some purposes.
    ///
    /// - Parameter dataMs: as `mayReach` has it.
    package func keepsBack(
        _ sensitivity: Choice<Sensitivity>, dataMs: Int64?, for purposes: Choice<PurposeOfUse>
    ) -> Bool {
        isToEach(of: purposes)
            && provision.operations.contains(.read) && !sensitivity.isForbidden(by: untouched)
            && (provision.sensitivity.isEmpty || sensitivity.isForbidden(by: provision.sensitivity))
            && dataMs.map(provision.isFrom) ?? !provision.hasPeriod
    }

    /// Whether an objection counts for each of the purposes for which somebody has something. Whom
    /// a patient keeps out of treatment would else only have to name another one.
    package func isToEach(of purposes: Choice<PurposeOfUse>) -> Bool {
        let own = provision.purposes
        return purposes.isCovered(by: own) || own.contains(.treat) && purposes.contains(.treat)
    }

    /// Whether it keeps back all that there is for some purposes.
    package func isToAll(for purposes: Choice<PurposeOfUse>) -> Bool {
        untouched.isEmpty && keepsBack(.none, dataMs: nil, for: purposes)
    }

    /// Whether it matters when what the data say was so.
    package var hasPeriod: Bool { provision.hasPeriod || exceptions.contains(where: \.hasPeriod) }

    /// What it says of what has no time: where data of some days are permitted, that comes along,
    /// and where they are forbidden, that is not meant. `nil`: nothing.
    var timeless: AccessRule? {
        var rule = self
        if kind == .objection {
            guard !provision.hasPeriod else { return nil }
            rule.exceptions = exceptions.map(\.ofAllTime)
        } else {
            rule.provision = provision.ofAllTime
            rule.exceptions.removeAll(where: \.hasPeriod)
        }
        return rule
    }
}

extension AccessRule.Provision {
    fileprivate var hasPeriod: Bool { dataFromMs != .min || dataUntilMs != .max }

    fileprivate var ofAllTime: AccessRule.Provision {
        var provision = self
        (provision.dataFromMs, provision.dataUntilMs) = (.min, .max)
        return provision
    }

    fileprivate func isFrom(_ dataMs: Int64) -> Bool {
        dataFromMs <= dataMs && dataMs <= dataUntilMs
    }
}
