package import LedgerCore

extension PurposeOfUse {
    private static let treating = Set(Role.recordAuthors).subtracting([.registrationClerk])

    /// What holders of roles may want records for. The first that somebody may is what they want
    /// them for who do not say it.
    private static let byRoles: [(holders: Set<Role>, purposes: [PurposeOfUse])] = [
        (treating, [.treat, .etreat, .hoperat, .pubhlth]),
        ([.registrationClerk], [.hoperat, .hpaymt]),
        ([.patient, .guardian], [.patrqt]),
        ([.researcher], [.hresch]),
        ([.insurerOfficer], [.hpaymt]),
        ([.administrator, .auditor, .privacyOfficer, .supplyChainOfficer], [.hoperat]),
    ]

    /// What somebody who holds these roles may want records for.
    package static func own(of roles: Set<Role>) -> [PurposeOfUse] {
        byRoles.filter { !$0.holders.isDisjoint(with: roles) }.flatMap { $0.purposes }
    }
}
