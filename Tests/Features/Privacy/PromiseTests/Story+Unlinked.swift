import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
@testable import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Releases
import ReleasesContract
import SearchIndex
import TestSupport
import Testing
import Vault
import struct LedgerCore.Digest

/// A member that knows a patient by name cannot find what they did towards anybody else.
extension Story {
    /// What Ben signs, beside all that the features have had Ada do.
    enum Act: CaseIterable {
        case consent, policy, research, study, trial, release, erasure
    }

    /// Those with an account, and no other role.
    private static let patients: [Reader] = [.ada, .ben, .guardian, .adaAtClinic, .peer]

    // MARK: Acting

    /// Ben acts in a random order, and takes back a random selection. Gives what he signed.
    func actAtRandom(_ random: inout SeededGenerator) async throws -> [Act: [Digest]] {
        var signed: [Act: [Digest]] = [:]
        for act in Act.allCases.shuffled(using: &random) {
            signed[act] = try await perform(act, andUndo: Bool.random(using: &random))
        }
        try await network.agree()
        return signed
    }

    private func perform(_ act: Act, andUndo undoes: Bool) async throws -> [Digest] {
        switch act {
        case .consent: try await consentAndWithdraw()
        case .policy: try await signPolicy(andEnd: undoes)
        case .research: try await choose(["in"] + (undoes ? ["out"] : []), "")
        case .study: try await choose(["out"] + (undoes ? ["default"] : []), Self.walking)
        case .trial: try await choose(["enrol"] + (undoes ? ["withdraw"] : []), Self.walking)
        case .release: try await askForFile(andWithdraw: undoes)
        case .erasure: [try await askForErasure()]
        }
    }

    private static let walking = #","study":"Walking""#

    /// It never stays, since the office must not read what is moved to him later.
    private func consentAndWithdraw() async throws -> [Digest] {
        let office = #"{"system":"urn:cairn:member","value":"\#(self[.office].id)"}"#
        let id = try await self[.ben].consent(
            about: ben, #""type":"permit","actor":[{"reference":{"identifier":\#(office)}}]"#)
        let end = ConsentContractCommand.end(id, reason: "withdrawn")
        return [id, try await self[.ben].stamp("basis", end.bytes)]
    }

    private func signPolicy(andEnd ends: Bool) async throws -> [Digest] {
        let policy = try await post(
            "/api/v1/policies", #"{"patient":"\#(ben)","insurer":"Office","plan":"silver"}"#)
        let signed = try await self[.ben].stamp(
            "claims", try #require(policy.at("signCommand").flatMap(Hex.decode)))
        let path = "/api/v1/policies/\(try #require(policy.at("id")))"
        if ends { #expect(try await post(path + "/end", as: .ben).at("status") == "ended") }
        return [signed]
    }

    private func choose(_ answers: [String], _ more: String) async throws -> [Digest] {
        var signed: [Digest] = []
        for answer in answers {
            let prepared = try await post(
                "/api/v1/patients/\(ben)/research", #"{"answer":"\#(answer)"\#(more)}"#, as: .ben)
            let command = try #require(prepared.at("command").flatMap(Hex.decode))
            signed.append(try await self[.ben].stamp("studies", command))
        }
        return signed
    }

    private func askForFile(andWithdraw withdraws: Bool) async throws -> [Digest] {
        let person = self[.ben]
        var command = WireReleaseCommand()
        command.ask.holder = hospital.id.bytes.field
        command.ask.terms = try hospital.node.access.releases.prepare(
            "Patient/\(ben)", card: SealingCard(person.wallet).bytes, by: person.id
        ).bytes.field
        command.ask.purpose = "patrqt"
        command.ask.untilMs = network.nowMs + 3_600_000
        let id = try await person.stamp("release", Wire.encode(command))
        guard withdraws else { return [id] }
        let answer = ReleaseContractCommand.answer(id, agrees: false, reason: "withdrawn")
        return [id, try await person.stamp("release", answer.bytes)]
    }

    private func askForErasure() async throws -> Digest {
        let record = try await hospital.put(
            "Basic", "unwanted", #","code":{"text":"x"},"subject":{"reference":"Patient/\#(ben)"}"#)
        let request = ErasureContractCommand.request(
            records: [record], ground: ErasureGround.patientRequest.rawValue, reason: nil)
        return try await self[.ben].stamp("erasure", request.bytes)
    }

    // MARK: Looking

    /// Checks the chain, the state and what each other member stores.
    func expectUnlinked(_ signed: [Act: [Digest]]) async throws {
        let node = self[.office].node
        let chain = try (1...node.engine.head.tip.height).flatMap { height in
            try Batch(bytes: node.reader.whole(height).batchBytes).decodedSubmissions
                .flatMap(\.transactions)
        }
        var stored: [Place: [(what: String, bytes: [UInt8])]] = [:]
        for place in Place.allCases { stored[place] = try await holdings(of: place) }
        for reader in Self.patients {
            let person = self[reader]
            let key = try person.wallet.defaultKey.signingKey.publicKey()
            let traces = Traces([person.id.bytes, key.id.bytes, key.bytes])
            let contracts = chain.filter { traces.occur(in: $0.bytes) }.map(\.intent.contract)
            #expect(contracts == ["people"], "\(reader) is in the chain")
            var keys: Set<[UInt8]> = []
            try node.engine.state.entries(prefix: []) { key, value in
                if traces.occur(in: key + value) { keys.insert(key) }
            }
            let enrolled = StateKey(contract: .people, Array("e".utf8) + person.id.bytes)
            let account = [StateKey.person(person.id), .key(key.id), enrolled].map(\.bytes)
            #expect(keys.subtracting(account) == [] && !keys.isEmpty, "\(reader) is in the state")
            // The guardian has accepted the clinic's invitation, so it has checked her signature.
            for (place, held) in stored
            where place != reader.place && !(reader == .guardian && place == .clinic) {
                let found = held.filter { traces.occur(in: $0.bytes) }.map(\.what)
                #expect(found == [], "the \(place) can identify \(reader)")
            }
        }
        try expectNothingInCommon(signed, chain)
    }

    /// Only members, nodes and the network have the same ids in two of his acts.
    private func expectNothingInCommon(
        _ signed: [Act: [Digest]], _ chain: [UnverifiedTransaction]
    ) throws {
        var seen: [[UInt8]: Act] = [:]
        for (act, ids) in signed {
            for id in ids {
                let transaction = try #require(chain.first { $0.signedID == id }, "\(act)")
                let intent = transaction.intent
                #expect(try hospital.node.engine.state.person(intent.author) == nil)
                let common =
                    network.members.map(\.id.bytes) + transaction.stamps.map(\.key.bytes)
                    + [intent.network.bytes, intent.author.bytes]
                for value in Self.longValues(in: transaction.bytes[...], but: common) {
                    let other = seen.updateValue(act, forKey: value) ?? act
                    #expect(other == act, "they share \(Hex.encode(value))")
                }
            }
        }
    }

    /// The fields of a Protobuf encoding, at any depth, that are long enough to be an id.
    private static func longValues(in bytes: ArraySlice<UInt8>, but common: [[UInt8]]) -> [[UInt8]]
    {
        var rest = bytes
        func varint() -> Int? {
            var value = 0
            for shift in stride(from: 0, to: 63, by: 7) {
                guard let byte = rest.popFirst() else { return nil }
                value |= Int(byte & 0x7f) << shift
                if byte < 0x80 { return value }
            }
            return nil
        }
        var values: [[UInt8]] = []
        while let tag = varint(), let number = varint() {
            guard tag & 7 == 2 else { continue }
            let value = rest.prefix(number)
            rest = rest.dropFirst(number)
            guard value.count >= Identifier.size, !common.contains(Array(value)) else { continue }
            values += [Array(value)] + longValues(in: value, but: common)
        }
        return values
    }

    /// A member's records, copies, terms, audit events and feature stores, decrypted.
    private func holdings(of place: Place) async throws -> [(what: String, bytes: [UInt8])] {
        let node = self[place].node
        var held: [(what: String, bytes: [UInt8])] = []
        var records: [Identifier] = []
        try node.engine.state.entries(prefix: Array("r".utf8)) { key, _ in
            records += [Identifier(key.dropFirst())].compactMap { $0 }
        }
        let rows = try records.compactMap { try node.records.index.current(record: $0) }
        for stored in try await node.records.open(rows.filter { !$0.deleted }, for: .rule) {
            held.append((stored.row.reference, stored.content + Array("\(stored.sidecar)".utf8)))
        }
        for (id, share) in node.access.shares.had() {
            let terms = try node.records.vault.keystore.shareTerms(share.terms)
            held.append(("the terms of \(id)", terms.map { Wire.encode($0) } ?? []))
        }
        for receipt in try node.access.log.receipts(after: 0, limit: .max) {
            held.append(("an audit event of kind \(receipt.kind)", Wire.encode(receipt)))
        }
        for store in node.services[FeatureStores.self].folders {
            let bytes = try store.names().flatMap { try $0.bytes + (store.read($0) ?? []) }
            held.append((store.declaration.path, bytes))
        }
        return held
    }
}

/// Some values, in each encoding that Cairn uses.
private struct Traces {
    private let needles: [[UInt8]]

    init(_ values: [[UInt8]]) {
        needles = values.flatMap { value in
            // Its whole groups of base64, wherever in a longer text it begins.
            let groups = (0..<3).map { Array(value[$0...].prefix((value.count - $0) / 3 * 3)) }
            let texts =
                [Hex.encode(value), Hex.encode(value).uppercased()]
                + groups.map { Base64.encode($0) } + groups.map { Base64.encodeURL($0) }
            return [value] + texts.map { Array($0.utf8) }
        }
    }

    func occur(in bytes: [UInt8]) -> Bool {
        needles.contains { !Marker.places(of: $0, in: bytes).isEmpty }
    }
}
