package import ArgumentParser
import ClientKit
import FHIR

/// A `cairn` subcommand that calls one route and prints the response.
///
/// It declares its help, its own arguments and the call:
///
/// ```swift
/// struct ReleaseListCommand: RouteCommand {
///     static let configuration = CommandConfiguration(
///         commandName: "list", abstract: "List release requests.")
///
///     func call() throws -> PrintedCall {
///         try ReleaseRoutes.list.call().printing(nothing: "you have no release requests") {
///             $0.releases.map(\.text)
///         }
///     }
/// }
/// ```
///
/// List it among the subcommands as `ReleaseListCommand.command`, which adds `--server`, `--wallet`
/// and `--json` after its own arguments. For several calls, write an `AsyncParsableCommand` that
/// uses `server.withClient`.
package protocol RouteCommand: ParsableArguments {
    static var configuration: CommandConfiguration { get }

    /// Builds the request from the arguments. It runs before the wallet is opened.
    func call() throws -> PrintedCall
}

extension RouteCommand {
    /// The complete command, for the argument parser.
    package static var command: any ParsableCommand.Type { RouteRunner<Self>.self }
}

/// Adds the common options to a `RouteCommand`, and runs it.
package struct RouteRunner<Command: RouteCommand>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration { Command.configuration }

    @OptionGroup var arguments: Command
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    package init() {}

    /// Builds the request, then connects, sends it and prints the response.
    package func run() async throws { try await server.show(arguments.call(), output) }
}

/// A request to a node, and how to print its response. `APICall.printing` makes one.
package struct PrintedCall {
    fileprivate let request: ClientRequest
    fileprivate let nothing: String?
    fileprivate let lines: ([UInt8]) throws -> [String]
    fileprivate var notice: ([UInt8]) throws -> String? = { _ in nil }
    fileprivate var retryHint: String?

    /// Replaces the error's hint if the server fails or is unreachable, when the request may or
    /// may not have taken effect.
    package func withRetryHint(_ hint: String) -> PrintedCall {
        var call = self
        call.retryHint = hint
        return call
    }
}

extension APICall {
    /// Prints the response as `lines`. With `--json`, the server's bytes are printed instead.
    ///
    /// - Parameter nothing: goes to standard error if there are no lines.
    package func printing(nothing: String? = nil, _ lines: @escaping (Answer) throws -> [String])
        -> PrintedCall
    {
        PrintedCall(request: request, nothing: nothing, lines: { try lines(decode($0)) })
    }

    /// The same for one page of a list. Standard error then says how to get the next page.
    ///
    /// - Parameter next: the response's value for the command's `--after` option, if it has one.
    package func printing(
        nothing: String, next: @escaping (Answer) -> String?,
        _ lines: @escaping (Answer) throws -> [String]
    ) -> PrintedCall {
        var call = printing(nothing: nothing, lines)
        call.notice = { body in
            next(try decode(body)).map { "there may be more: repeat with --after \($0)" }
        }
        return call
    }

    /// Prints the response's fields as `name: value` lines.
    package func printingFields() -> PrintedCall {
        APICall<JSONView>.untyped(request).printing { AnswerPrinting.lines($0, indent: 0) }
    }
}

extension ServerOptions {
    /// Connects, sends the request and prints the response.
    package func show(_ call: PrintedCall, _ output: OutputOptions) async throws {
        do {
            let raw = APICall(request: call.request) { $0 }
            var notice: String?
            try await show(raw, output, nothing: call.nothing) { body in
                notice = try call.notice(body)
                return try call.lines(body)
            }
            if let notice { Output.error(TerminalText.escaped(notice) + "\n") }
        } catch let error as ClientError where CommandFailure(error).exit == .server {
            guard let hint = call.retryHint else { throw error }
            throw CommandFailure(.server, error.code, error.message, hint: hint)
        }
    }
}
