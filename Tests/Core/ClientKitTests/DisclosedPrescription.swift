import ClientKit
import Contracts
import FHIR
import FoundationEssentials
import LedgerCore
import StandardContracts

/// A prescription on a ledger, a proof of it with its content, and parts of it with that proof.
struct DisclosedPrescription {
    static let text = #"""
        {"resourceType":"MedicationRequest","status":"active","intent":"order",
        "medicationCodeableConcept":{"text":"Acetylsalicylic acid 100 mg"},
        "subject":{"reference":"Patient/1","display":"Ada Okafor"},"authoredOn":"2026-02-01",
        "reasonCode":[{"text":"coronary heart disease"}],
        "dosageInstruction":[{"text":"one each morning","sequence":1.0},{"text":"not at night"}]}
        """#
    static let paths = ["medicationCodeableConcept", "dosageInstruction.text", "authoredOn"]

    let ledger: ProofLedger
    let secret = Fresh.digest()
    let content: [UInt8]
    /// With an opening.
    var proof: WireProof
    /// Over the content's bytes.
    let whole: Digest
    private let lines: [[UInt8]]
    private let tree: ElementTree

    /// - Parameters:
    ///   - lines: what the author says that the elements are; without it, what they are.
    ///   - scheme: by which the author commits.
    init(
        _ text: String = text, lines given: [String]? = nil, scheme: Commitment.Scheme = .elements
    ) throws {
        let ledger = try ProofLedger(memberCount: 2)
        let content = Array(text.utf8)
        var lines = given.map { $0.map { Array($0.utf8) } } ?? []
        if given == nil { _ = ElementLines.visit(content) { lines.append($0) } }
        var tree = ElementTree(secret: secret)
        for line in lines { tree.add(line) }
        let plain = Commitment(content: content, secret: secret)
        let commitment =
            scheme == .bytes ? plain : Commitment(whole: plain.value, root: tree.root)
        let writes = [
            RecordsCommand.Write(record: Fresh.identifier(), previous: 0, commitment: commitment)
        ]
        try ledger.append(
            try ledger.transaction(
                by: ledger.home.person, key: ledger.home.personKey, contract: "records",
                command: RecordsCommand.bytes(writes), writes: 1,
                version: RecordsCommand.version(of: writes)))
        guard let placed = ledger.placed.last else {
            throw ProofScenario.ScenarioProblem.subjectRefused
        }
        var proof = try ledger.proof(of: placed, write: 0)
        proof.opening.secret = secret.bytes.field
        proof.opening.content = content.field
        self.ledger = ledger
        self.content = content
        self.proof = proof
        whole = plain.value
        self.lines = lines
        self.tree = tree
    }

    var trust: [UInt8] { ledger.genesis.bytes }

    /// The file that `cairn disclose` makes.
    func disclosed(_ paths: [String] = paths) throws -> [UInt8] {
        try DisclosureMaker.make(proof: ProofFile.bytes(proof), only: paths).file
    }

    /// A disclosure of any elements, whatever sense they make.
    func disclosure(showing shown: Set<Int>) -> WireDisclosure {
        var proof = proof
        proof.clearOpening()
        var disclosure = WireDisclosure()
        disclosure.proof = ProofFile.bytes(proof).field
        disclosure.whole = whole.bytes.field
        disclosure.size = UInt32(tree.size)
        disclosure.pieces = tree.pieces(showing: shown).map { piece in
            var wire = WireDisclosedPiece()
            wire.place = UInt32(piece.place)
            guard let element = piece.element else {
                wire.leaves = UInt32(piece.leaves)
                wire.hash = piece.hash.bytes.field
                return wire
            }
            wire.salt = tree.salt(element).bytes.field
            wire.element = String(decoding: lines[element], as: UTF8.self)
            return wire
        }
        return disclosure
    }
}

extension DisclosedPrescription {
    /// A disclosure and what every verifier must say of it.
    struct Vector {
        let name: String
        let verdict: String
        let file: [UInt8]
        let trust: [UInt8]

        /// What the verifier in Swift says, in one word.
        var found: String {
            do {
                _ = try DisclosureVerifier(trust: try ProofTrust(file: trust), contracts: .standard)
                    .verify(file)
                return "holds"
            } catch let refusal as DisclosureRefusal {
                return refusal.reason.rawValue
            } catch let refusal as ProofRefusal {
                return refusal.reason.rawValue
            } catch {
                return "\(error)"
            }
        }
    }

    /// A valid one, and one for each way in which it can be false.
    static func vectors() throws -> [Vector] {
        let original = try DisclosedPrescription()
        let valid = try DisclosureFile.read(original.disclosed())
        var vectors = [
            Vector(
                name: "valid", verdict: "holds", file: DisclosureFile.bytes(valid),
                trust: original.trust)
        ]
        for (name, reason, change) in changes {
            var altered = valid
            change(&altered)
            vectors.append(
                Vector(
                    name: name, verdict: reason.rawValue, file: DisclosureFile.bytes(altered),
                    trust: original.trust))
        }
        func add(
            _ name: String, _ verdict: String, _ prescription: DisclosedPrescription,
            _ disclosure: WireDisclosure
        ) {
            vectors.append(
                Vector(
                    name: name, verdict: verdict, file: DisclosureFile.bytes(disclosure),
                    trust: prescription.trust))
        }
        add("type hidden", "resource-type-hidden", original, original.disclosure(showing: [1]))
        add("all hidden", "resource-type-hidden", original, original.disclosure(showing: []))
        let whole = try DisclosedPrescription(scheme: .bytes)
        add("committed to as a whole", "not-by-elements", whole, whole.disclosure(showing: [0]))
        // What an author commits to who lies about the elements.
        for lines in [
            [#"resourceType="Basic""#, "a=1", "a.b=1"], [#"resourceType="Basic""#, "a=1", "a=2"],
            [#"resourceType="Basic""#, "a[0]=1", "a.b=1"],
        ] {
            let liar = try DisclosedPrescription(lines: lines)
            add(
                "contradiction \(lines)", "element-contradicts", liar,
                liar.disclosure(showing: [0, 1, 2]))
        }
        let other = try DisclosedPrescription()
        var swapped = valid
        swapped.proof = other.disclosure(showing: []).proof
        add("the proof of another network", "genesis-not-trusted", original, swapped)
        swapped.proof = Array("no proof".utf8).field
        add("no proof", "damaged", original, swapped)
        let state = try original.ledger.stateProof(StateKey.parameters.bytes)
        swapped.proof = ProofFile.bytes(state).field
        add("a proof of the state alone", "not-by-elements", original, swapped)
        return vectors
    }

    private typealias Change = (
        String, DisclosureRefusal.Reason, @Sendable (inout WireDisclosure) -> Void
    )

    /// The first piece that shows an element other than the type.
    private static func shown(_ disclosure: WireDisclosure) -> Int {
        disclosure.pieces.firstIndex {
            !$0.element.isEmpty && !$0.element.hasPrefix("resourceType=")
        } ?? 0
    }

    private static let changes: [Change] = [
        (
            "value altered", .elementAltered,
            { $0.pieces[shown($0)].element.replace("\"", with: "\"x", maxReplacements: 1) }
        ),
        (
            "element renamed", .elementAltered,
            { $0.pieces[shown($0)].element = "x" + $0.pieces[shown($0)].element }
        ),
        ("salt altered", .elementAltered, { $0.pieces[shown($0)].salt[3] ^= 1 }),
        ("hash over the whole altered", .elementAltered, { $0.whole[31] ^= 1 }),
        ("element taken out", .elementMissing, { $0.pieces.remove(at: shown($0)) }),
        ("last piece taken out", .elementMissing, { $0.pieces.removeLast() }),
        (
            "element put in", .elementAdded,
            {
                var piece = $0.pieces[shown($0)]
                piece.element = #"status="active""#
                $0.pieces.insert(piece, at: shown($0) + 1)
            }
        ),
        (
            "element put in behind the rest", .elementAdded,
            {
                var piece = $0.pieces[shown($0)]
                piece.place = $0.size
                $0.pieces.append(piece)
            }
        ),
        ("pieces reordered", .elementDisordered, { $0.pieces.swapAt(0, 1) }),
        ("value that is none", .elementMalformed, { $0.pieces[shown($0)].element += "," }),
        ("path that is none", .elementMalformed, { $0.pieces[shown($0)].element = "a b=1" }),
        ("size that is none", .damaged, { $0.size += 1 }),
        ("hash beside an element", .damaged, { $0.pieces[shown($0)].hash = $0.whole }),
        ("short hash", .damaged, { $0.whole.removeLast() }),
        (
            "hash of three leaves", .damaged,
            { $0.pieces[$0.pieces.firstIndex { $0.leaves > 0 } ?? 0].leaves = 3 }
        ),
    ]
}
