import Releases
import ReleasesContract
import ClientKit
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Replication
import Sharing
import Testing
import struct LedgerCore.Digest

/// What has to happen before the last questions can tell something.
extension InferenceStage {
    /// Lets the hidden patient log in, and the nurse ask for a file of theirs: patients must agree
    /// to that.
    ///
    /// - Returns: the patient's key.
    func involvePatient() async throws -> WalletKey {
        let patient = WalletKey.generate()
        let person = try await full.server.enrol(patient, roles: [.patient])
        _ = try await bare.server.enrol(patient, roles: [.patient])
        let list = #""identifier":["#
        let own = #"{"system":"urn:cairn:person","value":"\#(person)"},"#
        try await change("Patient/parent", list, to: list + own)
        let untilMs = full.server.clock() + 3_600_000
        let policy = ReleaseContractCommand.policy(.role(.patient), openMs: 0)
        for side in [full, bare] {
            let administrator = side.server.wallet
            try await side.stamp(
                "release", policy.bytes, by: administrator.person, administrator.defaultKey)
            let card = side.names["{card}"] ?? ""
            let prepared = try await side.server.send(
                "POST", "/api/v1/releases", as: .wallet(nurse),
                json: #"{"record":"Condition/parent-virus","card":"\#(card)"}"#)
            let terms = (prepared.json["terms"] as? String).flatMap { Digest(hex: $0) }
            var command = WireReleaseCommand()
            command.ask.holder = side.server.node.identity.member.bytes.field
            command.ask.terms = try #require(terms, "\(prepared.text)").bytes.field
            command.ask.purpose = "treat"
            command.ask.untilMs = untilMs
            try await side.stamp("release", Wire.encode(command), by: side.nurse, nurse)
        }
        return patient
    }

    /// Files hidden records as those of somebody else, and of nobody. By that the nurse gets them,
    /// as at a node that forgets to ask whose they are.
    func misfile() async throws {
        let subject = #""subject":{"reference":"Patient/parent"}"#
        try await change(
            "Observation/parent-sugar", subject, to: subject.replacing("parent", with: "child"))
        try await change("CareTeam/parent-team", subject + ",", to: "")
    }

    /// Lets another member have the hidden patient's records. The bare server knows nothing of the
    /// terms, and so not whose they are.
    func share() async throws {
        let prepared = try full.server.node.sharing.sender.prepare(subject: "parent", records: [])
        for side in [full, bare] { try await side.share(prepared) }
    }

    /// Writes a record of the family again, with other words in it.
    private func change(_ reference: String, _ words: String, to others: String) async throws {
        let entry = try #require(family.entries.first { $0.reference == reference })
        let json = entry.json.replacing(words, with: others)
        #expect(json != entry.json)
        let written = try await full.server.send("PUT", "/fhir/\(reference)", json: json)
        #expect(written.status == 200, "\(written.text)")
    }
}

extension InferenceStage.Side {
    /// Shares something with a member that is admitted for it, and has no node.
    fileprivate func share(_ prepared: ShareSender.Prepared) async throws {
        let node = server.node
        let administrator = server.wallet
        let invitations = node.invitations
        let joining = try Joining.begin(
            DataDirectory(node.configuration.directory.path + "/other"), url: "https://localhost:1",
            invitation: try invitations.make(), member: "Clinic", passphrase: nil,
            nowMs: server.clock())
        var admission = WireMembersCommand()
        admission.admit = joining.membership.admit
        var sharing = WireSharingCommand()
        sharing.share.grantee = joining.membership.admit.member.id
        sharing.share.handles = prepared.handles.map { $0.bytes.field }
        sharing.share.operations = ["read"]
        sharing.share.purpose = "treat"
        sharing.share.terms = prepared.terms.bytes.field
        let commands = [("members", Wire.encode(admission)), ("sharing", Wire.encode(sharing))]
        for (contract, command) in commands {
            try await stamp(
                contract, command, by: administrator.person, administrator.defaultKey)
        }
    }

    /// Hands in a command past the API, which refuses to share what is not there.
    fileprivate func stamp(
        _ contract: String, _ command: [UInt8], by person: Identifier, _ key: WalletKey
    ) async throws {
        let wire = try server.stamped(command, of: contract, by: person, key)
        let item = SubmittedItem(
            intentBytes: [UInt8](wire.intent), stamps: try wire.stamps.map { try EStamp($0) },
            contents: [], idempotencyKey: nil)
        let caller = Caller(
            person: person, member: server.node.identity.member, roles: [], tier: .ownKey,
            key: nil, evidence: .zero)
        let outcome = try await server.node.submit([item], caller: caller)[0].get()
        #expect(outcome.receipt.refused == nil, "\(contract)")
    }
}
