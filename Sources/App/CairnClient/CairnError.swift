import ClientKit
import FHIR
import Identity

/// Why a request or a proof check failed.
///
/// ```swift
/// do {
///     _ = try await cairn.read("Patient", id: "123")
/// } catch let error as CairnError where error.code == "not-found" {
///     print(error.message)
/// }
/// ```
public struct CairnError: Error, Sendable, CustomStringConvertible {
    /// A stable code to branch on, for example `not-found` or `unreachable`. Releases add codes.
    public let code: String
    /// What happened, for a person. The wording can change.
    public let message: String
    /// The HTTP status, if the server responded with an error.
    public let status: Int?

    /// The message and the code.
    public var description: String { "\(message) [\(code)]" }

    init(code: String, message: String, status: Int? = nil) {
        self.code = code
        self.message = message
        self.status = status
    }

    /// Runs `body` and converts the package's internal errors. Cancellation passes through.
    static func translating<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch let error as ClientError {
            throw CairnError(code: error.code, message: error.message, status: status(of: error))
        } catch let error as KeyFileError {
            throw CairnError(code: error.code.rawValue, message: "\(error.path): \(error.message)")
        } catch let error as JSONError {
            throw CairnError(code: "unexpected-answer", message: error.description)
        } catch let error as FHIRResource.ParsingError {
            throw CairnError(code: "unexpected-answer", message: error.description)
        }
    }

    private static func status(of error: ClientError) -> Int? {
        switch error {
        case .server(let status, _), .refused(let status, _), .notFound(let status, _): status
        case .follows: 409
        case .unreachable, .unexpected, .file: nil
        }
    }
}
