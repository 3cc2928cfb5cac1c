import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore

/// `cairn audit erasure CERTIFICATE`
struct AuditErasureCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erasure",
        abstract: "Check the certificate of an erasure, and whether anything is left today.",
        discussion: """
            Offline, it is checked that the ledger holds the decision, and that the node of every \
            member that held the records signed that it destroyed them. With --server, for each of \
            these nodes, they are asked again. A node that does not answer is undetermined, and so \
            is one that could not ask all storage providers; then the command ends with 1. Nobody \
            can prove that no copy was ever made; docs/guides/erasure.md says what remains.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn audit erasure 41.cert --trust genesis.cairn
                          cairn audit erasure 41.cert --trust genesis.cairn --server https://clinic
                        """))

    @Argument(help: "The certificate's file.")
    var certificate: String

    @Option(help: "The genesis file, or a file of checkpoint keys.")
    var trust: String

    @Option(help: "A holder's node to ask; once for each.")
    var server: [String] = []

    @Option(help: "Certificates of the timestamp authority, PEM; without them no time is believed.")
    var timestampCertificates: String?

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let verifier = ErasureVerifier(
            trust: try SnapshotChecking.trust(trust),
            authority: try timestampCertificates.map(Self.authority))
        let bytes = try FileWriting.read(certificate, bytesMax: CertificateFile.bytesMax)
        let erasure: ProvenErasure
        do {
            erasure = try await verifier.verify(bytes)
        } catch let refusal as ErasureRefusal {
            throw CommandFailure(
                .checkFailed, refusal.reason.rawValue,
                "the certificate does not hold: \(refusal.message)",
                hint: "do not rely on it; ask the custodian for a new one")
        }
        var findings = [HolderFinding]()
        if !server.isEmpty {
            let answers = try await HolderAnswer.ask(server, about: erasure.id)
            findings = erasure.holders.map { HolderFinding($0, answers) }
        }
        ErasureTelling.tell(erasure, findings, output)
        let isWhole =
            server.isEmpty
            ? erasure.holders.allSatisfy(\.unasked.isEmpty)
            : findings.allSatisfy { $0.standing == .absent }
        if !isWhole {
            throw QuietExit(status: .checkFailed)
        }
    }

    private static func authority(_ path: String) throws -> TimestampAuthority {
        let pem = try FileWriting.read(path, bytesMax: TimestampAuthority.certificatesBytesMax)
        guard let text = String(validating: pem, as: UTF8.self),
            let authority = try? TimestampAuthority(pem: text)
        else {
            throw CommandFailure.usage(
                "\(path) holds no certificates in PEM",
                hint: "save the authority's certificate, or that of who issued it")
        }
        return authority
    }
}

/// What came back from one server.
struct HolderAnswer: Sendable {
    let server: String
    let nonce: Identifier
    let result: Result<[UInt8], ClientError>

    /// In all, of a server that cannot tell yet.
    private static let attemptsMax = 2

    /// Asks each server, with a nonce of its own.
    static func ask(_ servers: [String], about erasure: Digest) async throws -> [HolderAnswer] {
        var answers = [HolderAnswer]()
        for server in servers {
            guard let address = ServerAddress(server) else {
                throw CommandFailure.usage(
                    "\(server) is no server address", hint: "write it as http://host:port")
            }
            let nonce = Fresh.identifier()
            let result: Result<[UInt8], ClientError>
            do {
                result = .success(
                    try await CairnHTTPClient.with(server: address) { client in
                        var client = client
                        client.retries.attemptsMax = attemptsMax
                        return try await client.erasureAbsence(erasure, nonce: nonce)
                    })
            } catch let error as ClientError {
                result = .failure(error)
            }
            answers.append(HolderAnswer(server: server, nonce: nonce, result: result))
        }
        return answers
    }
}

/// What is known today of one member that held the records.
struct HolderFinding: Sendable {
    enum Standing: String, Sendable {
        case absent, present, undetermined
    }

    let node: Identifier
    let standing: Standing
    let words: String

    /// - Parameter answers: of all servers; the holder's is the one that its node signed.
    init(_ holder: ProvenErasure.Holder, _ answers: [HolderAnswer]) {
        node = holder.node
        var reasons = [String]()
        for answer in answers {
            switch answer.result {
            case .failure(let error): reasons.append("\(answer.server): \(error.message)")
            case .success(let bytes):
                do throws(ErasureRefusal) {
                    let unasked = try holder.check(bytes, nonce: answer.nonce)
                    if unasked == 0 {
                        (standing, words) = (.absent, "nothing is left, says \(answer.server)")
                    } else {
                        standing = .undetermined
                        words =
                            "nothing is left where \(answer.server) can ask; of "
                            + "\(Counted.text(unasked, "provider")) it cannot know"
                    }
                    return
                } catch {
                    if error.reason == .present {
                        (standing, words) = (.present, error.message)
                        return
                    }
                }
            }
        }
        standing = .undetermined
        words = (["no server could tell of this node"] + reasons).joined(separator: "; ")
    }
}
