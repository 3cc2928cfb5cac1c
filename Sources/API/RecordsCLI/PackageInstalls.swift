import CLIKit
import CZlib
import ClientKit
import FHIR

/// The FHIR packages among the files of a load.
extension FileImports {
    private static let tarBlockBytes = 512
    /// The node's limit.
    private static let packageBytesMax = 48 << 20

    /// Whether a file is a tar archive of a folder `package`. A `.tgz` file that does not unpack
    /// counts too, so that a damaged download fails instead of becoming a document.
    static func isPackage(_ path: String) -> Bool {
        guard let file = gzopen(path, "rb") else { return false }
        defer { gzclose(file) }
        var head = [UInt8](repeating: 0, count: 16 * tarBlockBytes)
        guard gzread(file, &head, UInt32(head.count)) >= tarBlockBytes,
            head[257...].starts(with: "ustar".utf8)
        else { return path.lowercased().hasSuffix(".tgz") }
        return stride(from: 0, to: head.count, by: tarBlockBytes).contains { start in
            ["package/", "./package/"].contains { head[start...].starts(with: $0.utf8) }
        }
    }

    /// Installs the packages, and returns the node's responses.
    func install(_ paths: [String], _ summary: inout Summary) async throws -> [JSONView] {
        var answers: [JSONView] = []
        for path in paths where summary.stopped == nil {
            do {
                let archive = try OpenFile(path).readAll(max: Self.packageBytesMax)
                answers.append(try await post("/api/v1/packages", archive))
            } catch let error as ClientError {
                fail(error, of: path, format: "package", in: &summary)
            }
        }
        return answers
    }
}

extension LoadReport {
    var packageLines: [String] {
        let names = packages.compactMap { $0["package"]?["id"]?.string?.prefix { $0 != "#" } }
        return packages.flatMap { answer in
            let counts = [
                ("structureDefinitions", "structure definition"), ("valueSets", "value set"),
                ("codeSystems", "code system"),
            ].map { Counted.text(answer["package"]?[$0]?.integer ?? 0, $1) }
            let line =
                "package \(answer["package"]?["id"]?.string ?? "") "
                + "\(answer["status"]?.string ?? ""): \(counts.joined(separator: ", "))"
            let missing = answer.strings("missing").filter {
                !names.contains($0.prefix { $0 != "#" })
            }
            let note = "  not installed, so rules that need them give warnings: "
            return missing.isEmpty ? [line] : [line, note + missing.joined(separator: ", ")]
        }
    }
}
