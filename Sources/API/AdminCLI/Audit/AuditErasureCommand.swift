import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore

struct AuditErasureCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "audit erasure", "Verify an erasure certificate, and check whether any data remains.",
        discussion: """
            The offline check verifies that the erasure decision is on the ledger, and that the \
            node of every member that stored the records signed a statement that it destroyed \
            them. With --server, given once per node, those nodes are queried again. A node that \
            does not respond, or could not query all its storage backends, is reported as \
            undetermined, and the command exits with 1. Nothing can prove that no copy was ever \
            made; see docs/guides/erasure.md for what remains.
            """, examples: "41.cert --trust genesis.cairn",
        "41.cert --trust genesis.cairn --server https://clinic")

    @Argument(help: "The certificate file.") var certificate: String
    @Option(help: "The genesis file, or a file of checkpoint keys.") var trust: String
    @Option(help: "The address of a node that stored the records; repeat for each node.")
    var server: [String] = []

    @Option(
        help: "The timestamp authority's certificates (PEM); without them no timestamp is trusted.")
    var timestampCertificates: String?

    @OptionGroup var output: OutputOptions

    func run() async throws {
        let verifier = ErasureVerifier(
            trust: try SnapshotChecking.trust(trust), contracts: Installation.contracts,
            authority: try timestampCertificates.map(Self.authority))
        let bytes = try FileWriting.read(certificate, bytesMax: CertificateFile.bytesMax)
        let erasure: ProvenErasure
        do {
            erasure = try await verifier.verify(bytes)
        } catch let refusal as ErasureRefusal {
            throw CommandFailure(
                .checkFailed, refusal.reason.rawValue,
                "the certificate is not valid: \(refusal.message)",
                hint: "do not rely on it; ask the custodian for a new one")
        }
        var findings = [HolderFinding]()
        if !server.isEmpty {
            let answers = try await HolderAnswer.ask(server, about: erasure.id)
            findings = erasure.holders.map { HolderFinding($0, answers) }
        }
        ErasureOutput.tell(erasure, findings, output)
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
                "\(path) contains no PEM certificates",
                hint: "provide the authority's certificate, or its issuer's")
        }
        return authority
    }
}

/// What came back from one server.
struct HolderAnswer: Sendable {
    let server: String
    let nonce: Identifier
    let result: Result<[UInt8], ClientError>

    /// Total attempts for a server that cannot answer yet.
    private static let attemptsMax = 2

    /// Asks each server, with a nonce of its own.
    static func ask(_ servers: [String], about erasure: Digest) async throws -> [HolderAnswer] {
        var answers = [HolderAnswer]()
        for server in servers {
            guard let address = HTTPURL(base: server) else {
                throw CommandFailure.usage(
                    "\(server) is not a valid server address", hint: "use the form http://host:port"
                )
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

    /// - Parameter answers: the answers of all servers; the holder's is the one that its node
    ///   signed.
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
                        standing = .absent
                        words =
                            "\(answer.server) reports that nothing is left"
                            + (holder.keysOnly.isEmpty ? "" : " outside IPFS")
                    } else {
                        standing = .undetermined
                        words =
                            "\(answer.server) found nothing left, but could not check "
                            + Counted.text(unasked, "storage backend")
                    }
                    return
                } catch {
                    if error.reason == .present {
                        standing = .present
                        words = error.message
                        return
                    }
                }
            }
        }
        standing = .undetermined
        words = (["no server reported on this node"] + reasons).joined(separator: "; ")
    }
}
