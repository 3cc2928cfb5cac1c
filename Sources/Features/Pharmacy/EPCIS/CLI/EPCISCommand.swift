package import CairnKit
import FoundationEssentials

extension EPCISFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .pharmaciesAndInsurers: [EPCISCommand.self]
    ]
}

struct EPCISCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "epcis", "Capture and query GS1 EPCIS 2.0 events.", examples: "capture shipment.jsonld",
        "events EQ_bizStep=shipping",
        subcommands: [CaptureCommand.self, EventsCommand.self])
}

struct CaptureCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "epcis capture", "Store the events of EPCIS 2.0 JSON documents.",
        discussion: """
            Each file is one capture job. A refused file does not stop the others. Sending a file \
            again stores no event twice.

            """, examples: "shipment.jsonld", "--proceed events/*.jsonld")

    @Argument(help: "The documents.", completion: .file()) var files: [String]
    @Flag(help: "Store a document's other events when some are refused.") var proceed = false
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let behaviour: CaptureErrorBehaviour = proceed ? .proceed : .rollback
        let headers = [
            ("content-type", "application/ld+json"),
            ("gs1-capture-error-behaviour", behaviour.rawValue),
        ]
        let status = try await server.withClient { client, _ in
            var status = CommandStatus.done
            for file in files {
                let failure: CommandFailure
                do {
                    let bytes = try FileWriting.read(file, bytesMax: GatewayLimits.jsonBodyBytesMax)
                    let response = try await client.send(
                        ClientRequest(
                            .post, "/epcis/capture", headers: headers,
                            body: .bytes(bytes, digest: nil)))
                    if try !report(response.body, of: file) { status = .refused }
                    continue
                } catch ClientError.refused(let code, let answer) where code == 400 || code == 413 {
                    failure = CommandFailure(
                        .refused, answer.code, "\(file): \(answer.message)", hint: answer.hint)
                } catch let unreadable as CommandFailure {
                    failure = unreadable
                }
                Output.error(failure.text(asJSON: output.json))
                status = failure.exit
            }
            return status
        }
        if status != .done { throw QuietExit(status: status) }
    }

    /// Prints a job, and returns whether it succeeded.
    private func report(_ json: [UInt8], of file: String) throws -> Bool {
        let job = try JSONDecoder().decode(CaptureJob.Document.self, from: Data(json))
        guard !output.json else {
            Output.json(json)
            return job.success
        }
        let others = [
            (job.appliedEvents ?? 0, "applied"), (job.waitingEvents ?? 0, "waiting"),
            (job.duplicateEvents, "already there"), (job.refusedEvents, "refused"),
        ]
        Output.line(
            "\(file): stored \(Counted.text(job.storedEvents, "event"))"
                + others.filter { $0.0 > 0 }.map { ", \($0.0) \($0.1)" }.joined())
        for effect in job.effects ?? [] {
            let result = effect.result == .noEffect ? "no effect" : effect.result.rawValue
            Output.line(
                TerminalText.escaped("  eventList[\(effect.event)]: \(result): \(effect.detail)"))
        }
        for detail in job.errors.map(\.detail) {
            Output.error("error: \(TerminalText.escaped("\(file): \(detail)"))\n")
        }
        return job.success
    }
}
