import CairnKit

struct ErasureShowCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "erasure show", "Show who has signed for an erasure, and what remains with whom.",
        examples: "9ac1…")

    @OptionGroup var which: ErasureChoice

    func call() throws -> PrintedCall {
        try ErasureRoutes.outcome.call("\(which.digest())").printing { $0.lines }
    }
}

extension ErasureOutcome {
    /// Saves the certificates of follow-ups beside the erasure's own. One that cannot be had now
    /// is noted on standard error.
    mutating func saveFollowUps(beside out: String, _ client: CairnHTTPClient) async throws {
        var files: [String: String] = [:]
        for receipt in receipts where receipt.erasure != erasure {
            guard let id = Digest(hex: receipt.erasure) else { continue }
            let name = "\(out).\(receipt.erasure.prefix(8))"
            do {
                try FileWriting.write(try await client.erasureCertificate(id), to: name)
                files[receipt.erasure] = name
            } catch let error as ClientError {
                let note = "note: \(name) was not saved: \(error.message)"
                Output.error(TerminalText.escaped(note) + "\n")
            }
        }
        file = out
        followUpFiles = files
    }

    var lines: [String] {
        let signed = receipts.map { one in
            let place =
                one.erasure == erasure
                ? "" : " (\(followUpFiles?[one.erasure] ?? "erasure \(one.erasure)"))"
            return "receipt  \(one.memberName): destroyed \(one.what)\(place)"
        }
        return signed + remains.map { "remains  \($0.memberName): \($0.what); \($0.reason)" }
            + [Self.caveat]
    }
}
