import CairnKit
import FoundationEssentials
import SampleData
import SampleLogin

/// Somebody who can log in to the demo.
struct DemoPerson {
    let user: DemoUser
    /// A single-use login link for the console.
    let link: String

    /// For a patient, their FHIR id at the hospital.
    var patient: String? {
        user.role == "patient" ? SampleStory.patientID(.main, at: .hospital) : nil
    }
}

/// Enrols the sample's people, and lets them log in and sign in a browser.
struct DemoPeople {
    let layout: DemoLayout

    /// What to try as each person, by label.
    private static let suggestions = [
        "patient": "Read a result, request a refill, then withdraw your consent to the hospital.",
        "doctor": "Call in the next patient, then compare Maren Castellanos's allergy statements.",
        "clinic-doctor": "Acknowledge Tobias Wrenfield's result once the laboratory has sent it.",
        "nurse": "Answer Maren's message, and invite Rafael Soto under Online access.",
        "clerk": "Decide which look-alike registrations are the same person. One is a twin.",
        "technician": "Enter the result that the clinic waits for. Potassium of 6.8 is critical.",
        "radiographer": "Report on Gregor Achterberg's chest X-ray.",
        "privacy-officer": "Approve the clinic's request, and review a break-glass access.",
        "administrator": "Approve the clinic's access request, and vote on its proposal.",
        "pharmacist": "Accept a shipment, check what expires soon, and dispense Maren's insulin.",
        "pharmacist-abroad":
            "Under Prescriptions from abroad, dispense Maren's insulin and bill Meridian Health.",
        "hospital-pharmacist": "Accept a shipment, and see where the insulin's cold chain broke.",
        "supply-chain-officer": "Follow a pack's journey, then recall atorvastatin lot AT2041.",
        "insurer-officer": "Decide on Maren's MRI claim, and pay for her eye examination.",
        "second-insurer-officer": "Issue Gregor's policy, and see why a claim is a duplicate.",
        "doctor-abroad": "Enter the code of Maren's travel pass under From abroad.",
        "researcher": "Count patients with diabetes by age and sex, then fit a model.",
        "public-health-officer": "Find the outbreak on the dashboard, and read a case report.",
    ]

    func isEnrolled(_ user: DemoUser) async throws -> Bool { try await entry(user) != nil }

    private func entry(_ user: DemoUser) async throws -> JSONView? {
        try await layout.client(user.member).get("/api/v1/people/\(user.person)")
    }

    /// Makes a wallet for somebody who is not on the ledger yet, and enrols them.
    func enrol(_ user: DemoUser) async throws {
        guard try await !isEnrolled(user) else { return }
        // A wallet whose owner is not on the ledger is left from an interrupted run.
        try newWallet(for: user, .ed25519).write(
            to: layout.wallet(user), passphrase: nil, overwrite: true)
        try await enrolWallet(of: user)
    }

    /// Enrols somebody with the key in their wallet, and a new one for their browser.
    func enrolWallet(of user: DemoUser) async throws {
        let wallets = [try layout.client(user).wallet, try newBrowserWallet(for: user)]
        let administrator = try layout.client(user.member)
        try await administrator.with { client in
            let command = PeopleCommand.enrol(
                person: wallets[0].person, member: try await client.ownMember(),
                keys: try wallets.map(Self.publicKey), roles: [user.role])
            try await client.submit(
                command.bytes, to: "people", version: command.version, administrator.wallet,
                channel: DemoClient.channel)
        }
    }

    /// Registers a browser key for somebody whom an earlier version enrolled without one. They
    /// co-sign it, which makes it valid at once.
    func addBrowserKey(of user: DemoUser) async throws {
        if let known = try? WalletFile.read(layout.browserWallet(user)).publicKeys.first,
            let keys = try await entry(user)?["keys"],
            keys.elements.contains(where: { $0["id"]?.string == "\(known.id)" })
        {
            return
        }
        let browser = try newBrowserWallet(for: user)
        let administrator = try layout.client(user.member)
        let command = PeopleCommand.addKey(person: browser.person, key: try Self.publicKey(browser))
        var act = CollectedAct(
            StampedIntent.intent(
                contract: "people", version: command.version, command: command.bytes,
                channel: DemoClient.channel, wallet: administrator.wallet,
                nowMs: WallClock.nowMs(), nonce: Fresh.identifier()))
        try act.stamp(with: administrator.wallet)
        try act.stamp(with: try layout.client(user).wallet)
        let intent = StampedIntent(act)
        _ = try await administrator.with {
            try await $0.submit([intent], channel: DemoClient.channel)
        }
    }

    /// Puts people on each member's login page. The ports can differ from the previous run.
    func offerLogins(_ users: [DemoUser], prescriptionToken: String? = nil) throws {
        for member in layout.members {
            let logins = users.map { user in
                let home = user.member
                let title = user.title.prefix(1).uppercased() + user.title.dropFirst()
                let pharmacists = [DemoUser.pharmacist, .pharmacistAbroad].map(\.label)
                let token = pharmacists.contains(user.label) ? prescriptionToken : nil
                let suggestion = Self.suggestions[user.label] ?? ""
                return LoginChoice(
                    label: user.label, name: user.name, title: "\(title), \(home.name)",
                    suggestion: suggestion + (token == nil ? "" : " Copy her token:"), code: token,
                    account: home == member
                        ? .local(person: user.person, keys: [user].compactMap(browserKey))
                        : .remote(url: layout.url(home)))
            }
            try LoginChoice.write(logins, toDirectory: layout.data(member))
        }
    }

    /// Everybody, with a new login link.
    func withLinks() async throws -> [DemoPerson] {
        var people: [DemoPerson] = []
        for user in layout.users {
            let link = try await link(at: user.member, person: user.person)
            people.append(DemoPerson(user: user, link: link))
        }
        return people
    }

    /// - Parameter person: `nil` for the member's administrator.
    func link(at member: DemoMember, person: String? = nil) async throws -> String {
        let body = person.map { #"{"person":"\#($0)"}"# } ?? "{}"
        let answer = try await layout.client(member)
            .send(.post, "/console/links", body.utf8, as: "application/json")
        return layout.url(member) + (answer["path"]?.string ?? "")
    }

    private func browserKey(of user: DemoUser) -> LoginChoice.Key? {
        let wallet = try? WalletFile.read(layout.browserWallet(user)).unlock(passphrase: nil)
        guard let key = wallet?.defaultKey, case .p256(let secret) = key.material else {
            return nil
        }
        return LoginChoice.Key(id: "\(key.id)", pkcs8: Array(secret.derRepresentation))
    }

    private func newBrowserWallet(for user: DemoUser) throws -> Wallet {
        let wallet = try newWallet(for: user, .p256)
        try wallet.write(to: layout.browserWallet(user), passphrase: nil, overwrite: true)
        return wallet
    }

    private func newWallet(for user: DemoUser, _ scheme: KeyScheme) throws -> Wallet {
        let member = user.member
        return try Wallet(
            network: try layout.client(member).wallet.network,
            person: try PeopleChange.person(user.person), member: nil, label: user.name,
            server: layout.url(member), keys: [WalletKey.generate(scheme)])
    }

    private static func publicKey(_ wallet: Wallet) throws -> PublicKey {
        let key = wallet.defaultKey
        return try PublicKey(scheme: key.stampScheme, bytes: key.publicKey.bytes)
    }
}
