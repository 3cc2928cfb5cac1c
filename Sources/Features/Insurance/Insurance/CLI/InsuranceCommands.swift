package import CairnKit

extension InsuranceFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .pharmaciesAndInsurers: [ClaimCommand.self, PolicyCommand.self]
    ]
}

/// Reads the arguments of the insurance commands.
enum InsuranceInput {
    /// The id of a claim or policy, from `ID` or `Type/ID`.
    static func id(_ text: String) throws -> String {
        guard let id = text.split(separator: "/").last.flatMap({ Identifier(hex: String($0)) })
        else { throw ValidationError("expected an id of 32 hexadecimal digits") }
        return "\(id)"
    }

    /// A FHIR resource in JSON or XML from a file, as a request.
    ///
    /// - Parameter prior: the id of a claim that the file's Claim replaces.
    static func operation(
        _ type: String, file: String, insurer: String?, correcting prior: String? = nil
    ) throws -> ClientRequest {
        var bytes = try FileWriting.read(file, bytesMax: GatewayLimits.jsonBodyBytesMax)
        // Skips blanks, and the byte order marks of UTF-8 and UTF-16.
        let isXML = bytes.first { (0x21..<0x80).contains($0) } == UInt8(ascii: "<")
        if !isXML { try requireJSON(bytes, of: file) }
        if let prior {
            guard let claim = try? JSONDocument(input: bytes).root, claim.resourceType == "Claim"
            else { throw ValidationError("--corrects needs a file with one Claim in JSON") }
            bytes = claim.correcting(try id(prior)).bytes
        }
        return ClientRequest(
            .post, "/fhir/\(type)/$submit" + RequestTarget.query(["insurer": insurer]),
            headers: [
                ("Content-Type", "application/fhir+" + (isXML ? "xml" : "json")),
                ("Accept", "application/fhir+json"),
            ], body: .bytes(bytes, digest: nil))
    }

    static func requireJSON(_ bytes: [UInt8], of file: String) throws {
        do { _ = try JSONDocument(input: bytes) } catch {
            throw CommandFailure.usage("\(file): \(error)", hint: "expected JSON in UTF-8")
        }
    }
}

/// The values that are there, in one line.
func columns(_ values: String?...) -> String { values.compactMap { $0 }.joined(separator: "  ") }

extension JSONView {
    /// The values of those of these members that are there, in one line.
    func columns(_ names: String...) -> String {
        names.flatMap { items($0).compactMap(\.scalarText) }.joined(separator: "  ")
    }
}
