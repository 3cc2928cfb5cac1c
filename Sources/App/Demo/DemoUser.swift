import CairnKit
import SampleData

/// A person of the demo with an account on the ledger.
struct DemoUser: Sendable {
    let member: DemoMember
    /// The person's id on the ledger: 32 hexadecimal digits.
    let person: String
    /// Names the person's wallet, and identifies the person on the start page.
    let label: String
    let name: String
    /// The role in words.
    let title: String
    let role: String

    init(_ user: SampleUser) {
        member = DemoMember(user.member)
        person = user.person
        label = user.label
        name = user.name
        title = user.title
        role = user.role
    }

    init(_ name: String, _ role: String, at member: DemoMember, label: String? = nil) {
        self.name = name
        self.role = role
        self.member = member
        self.label = label ?? role
        title = role.replacing("-", with: " ")
        person = String("\(Digest.sha256(Array(self.label.utf8)))".prefix(32))
    }

    /// The sample's people who log in. The patient comes first.
    static let clinical = SampleUser.all(SampleStory.population).map(DemoUser.init)
    static let emergencyDoctor = DemoUser(SampleStory.emergencyDoctor)

    static let pharmacist = DemoUser("Noor Haddad", "pharmacist", at: .pharmacy)
    static let hospitalPharmacist = DemoUser(
        "Elias Varga", "pharmacist", at: .hospital, label: "hospital-pharmacist")
    static let supplyOfficer = DemoUser(
        "Ingrid Halloran", "supply-chain-officer", at: .manufacturer)
    static let insurerOfficer = DemoUser("Priya Raman", "insurer-officer", at: .insurer)
    static let secondInsurerOfficer = DemoUser(
        "Oskar Lindgren", "insurer-officer", at: .secondInsurer, label: "second-insurer-officer")

    static let researcher = DemoUser("Amara Okonkwo", "researcher", at: .institute)
    /// The role is one that the network defines.
    static let publicHealthOfficer = DemoUser(
        "Felix Brandauer", "public-health-officer", at: .institute)

    static let doctorAbroad = DemoUser(
        "Carmen Vidal", "practitioner", at: .hospitalAbroad, label: "doctor-abroad")
    static let pharmacistAbroad = DemoUser(
        "Jordi Roig", "pharmacist", at: .pharmacyAbroad, label: "pharmacist-abroad")

    /// With `commercial`, the people whom `--basic` leaves out.
    static let scientific = [researcher, publicHealthOfficer]
    static let commercial = [
        pharmacist, hospitalPharmacist, supplyOfficer, insurerOfficer, secondInsurerOfficer,
    ]

    /// One of the sample's people, by label.
    static func named(_ label: String) throws -> DemoUser {
        guard let user = clinical.first(where: { $0.label == label }) else {
            throw CommandFailure(
                .server, "internal", "the sample has no \(label)", hint: "report this error")
        }
        return user
    }
}
