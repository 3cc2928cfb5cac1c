package import LedgerCore

extension AccessRule {
    /// Whether the rule could let anybody read such a record. Records that nobody could read are
    /// not sent to the grantee.
    ///
    /// - Parameters:
    ///   - contexts: as `AccessQuestion.contexts`.
    ///   - dataMs: the record's clinical date; `nil` if none applies.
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

    /// The rule as applied to received copies, without its record and context selection. The
    /// custodian has already selected the records, and files accompany them.
    package var ofWhatCame: AccessRule {
        var rule = self
        rule.records = []
        rule.contexts = []
        rule.exceptions.removeAll { !$0.contexts.isEmpty }
        return rule
    }

    /// Whether this objection withholds such data from every recipient of a grant for `purposes`.
    ///
    /// - Parameter dataMs: as in `mayReach`.
    package func keepsBack(
        _ sensitivity: Choice<Sensitivity>, dataMs: Int64?, for purposes: Choice<PurposeOfUse>
    ) -> Bool {
        isToEach(of: purposes)
            && provision.operations.contains(.read) && !sensitivity.isForbidden(by: untouched)
            && (provision.sensitivity.isEmpty || sensitivity.isForbidden(by: provision.sensitivity))
            && dataMs.map(provision.isFrom) ?? !provision.hasPeriod
    }

    /// Whether this objection applies to all of `purposes`. An objection to treatment applies to
    /// any list that includes it, or naming another purpose would bypass it.
    package func isToEach(of purposes: Choice<PurposeOfUse>) -> Bool {
        let own = provision.purposes
        return purposes.isCovered(by: own) || own.contains(.treat) && purposes.contains(.treat)
    }

    /// Whether this objection withholds all data for `purposes`.
    package func isToAll(for purposes: Choice<PurposeOfUse>) -> Bool {
        untouched.isEmpty && keepsBack(.none, dataMs: nil, for: purposes)
    }

    /// Whether the rule depends on a record's clinical date.
    package var hasPeriod: Bool { provision.hasPeriod || exceptions.contains(where: \.hasPeriod) }

    /// The rule as applied to undated records: dated permissions include them, and dated
    /// prohibitions do not. `nil` if the rule does not apply.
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
        provision.dataFromMs = .min
        provision.dataUntilMs = .max
        return provision
    }

    fileprivate func isFrom(_ dataMs: Int64) -> Bool {
        dataFromMs <= dataMs && dataMs <= dataUntilMs
    }
}
