import FHIR
import FHIRPath
import FoundationEssentials
import NodeSupport

/// The body of a PATCH, in one of the formats that the server applies.
package struct ResourcePatch: Sendable {
    private enum Format {
        case json(JSONPatch)
        case merge(JSONView)
        /// A Parameters resource (http://hl7.org/fhir/R4/fhirpatch.html).
        case fhirPath(JSONView)
    }

    private let format: Format

    /// Reads a request's body. Plain JSON is taken for what it looks like, as clients send each
    /// format under that media type.
    ///
    /// - Parameter mediaType: in lower case, without parameters.
    /// - Throws: `badRequest` for a malformed patch, `unsupportedMediaType` for another format.
    package init(body: [UInt8], mediaType: String) throws {
        switch mediaType {
        case JSONPatch.mediaType: format = try Self.jsonPatch(try Self.parse(body))
        case JSONMergePatch.mediaType: format = .merge(try Self.parse(body))
        case "application/fhir+json":
            let root = try Self.parse(body)
            format = try root.kind == .array ? Self.jsonPatch(root) : Self(resource: root).format
        case "application/json":
            let root = try Self.parse(body)
            if root.kind != .object {
                format = try Self.jsonPatch(root)
            } else {
                format = Self.isParameters(root) ? .fhirPath(root) : .merge(root)
            }
        default:
            throw NodeError(
                .unsupportedMediaType, "the Content-Type is not that of a supported patch format",
                hint: "send \(JSONPatch.mediaType), \(JSONMergePatch.mediaType), or a FHIRPath "
                    + "Patch as application/fhir+json")
        }
    }

    /// Reads a patch that comes as a resource, as in a bundle: a FHIRPath Patch, or a JSON Patch
    /// inside a Binary.
    init(resource: JSONView) throws {
        if Self.isParameters(resource) {
            format = .fhirPath(resource)
            return
        }
        let mediaType = resource["contentType"]?.string?.prefix { $0 != ";" }.trimmed.lowercased()
        guard resource["resourceType"]?.isString("Binary") == true,
            mediaType == JSONPatch.mediaType, let text = resource["data"]?.utf8,
            let data = Data(base64Encoded: Data(text), options: .ignoreUnknownCharacters)
        else {
            throw NodeError(
                .badRequest, "the resource is not a patch",
                hint: "send a Parameters with a FHIRPath Patch, or a Binary with the contentType "
                    + "\(JSONPatch.mediaType) and its data in base64")
        }
        format = try Self.jsonPatch(try Self.parse([UInt8](data)))
    }

    /// The patched resource, not yet validated.
    ///
    /// - Throws: `unprocessable` where the patch does not apply, or changes the type or the id.
    func apply(to resource: JSONView) throws -> JSONView {
        let patched: JSONView
        do {
            let bytes =
                switch format {
                case .json(let patch): try patch.apply(to: resource, dropsEmptied: true)
                case .merge(let patch): JSONMergePatch.apply(patch, to: resource)
                case .fhirPath(let parameters): try FHIRPathPatch.apply(parameters, to: resource)
                }
            patched = try JSONDocument(parsing: bytes, limits: Self.limits).root
        } catch let issue as Issue {
            throw NodeError(
                [.structure, .invalid].contains(issue.code) ? .badRequest : .unprocessable,
                issue.diagnostics,
                issues: [issue])
        } catch {
            throw NodeError(.unprocessable, "the patch cannot be applied: \(error)")
        }
        for name in ["resourceType", "id"] where patched[name]?.string != resource[name]?.string {
            throw NodeError(.unprocessable, "a patch must not change \(name)")
        }
        return patched
    }

    /// A patch makes nothing larger than a PUT can bring.
    private static let limits = JSONLimits(sizeBytes: 32 << 20)

    private static func isParameters(_ resource: JSONView) -> Bool {
        resource["resourceType"]?.isString("Parameters") ?? false
    }

    private static func parse(_ body: [UInt8]) throws -> JSONView {
        do {
            return try JSONDocument(input: body).root
        } catch {
            throw NodeError(
                .badRequest, error.description, issues: [Issue(.structure, error.description)])
        }
    }

    private static func jsonPatch(_ document: JSONView) throws -> Format {
        do {
            return .json(try JSONPatch(document))
        } catch {
            throw NodeError(.badRequest, error.diagnostics, issues: [error])
        }
    }
}
