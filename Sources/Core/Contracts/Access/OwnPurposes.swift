package import LedgerCore

extension PurposeOfUse {
    private static let treating = Set(Role.recordAuthors).subtracting([.registrationClerk])

    /// The purposes of use that each role may state. A caller's first purpose is the default.
    private static let byRoles: [(holders: Set<Role>, purposes: [PurposeOfUse])] = [
        (treating, [.treat, .etreat, .hoperat, .pubhlth]),
        ([.registrationClerk], [.hoperat, .hpaymt]),
        ([.patient, .guardian], [.patrqt]),
        ([.researcher], [.hresch]),
        ([.insurerOfficer], [.hpaymt]),
        ([.administrator, .auditor, .privacyOfficer, .supplyChainOfficer], [.hoperat]),
    ]

    /// The first of `own(of:)`.
    package static func usual(for roles: [Role]) -> PurposeOfUse? {
        byRoles.first { roles.contains(where: $0.holders.contains) }?.purposes.first
    }

    /// The purposes of use allowed for these roles, the default first.
    package static func own(of roles: Set<Role>) -> [PurposeOfUse] {
        byRoles.filter { !$0.holders.isDisjoint(with: roles) }.flatMap { $0.purposes }
    }
}
