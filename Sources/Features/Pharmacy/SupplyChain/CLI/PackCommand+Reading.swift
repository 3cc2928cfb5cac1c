import CairnKit
import SupplyChainContract

extension PackCommand {
    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "pack verify", "Verify a pack; exits with 1 unless it is genuine.",
            examples: "'(01)09521234543213(21)S1(10)L7(17)300600'")

        @Argument(help: "The pack's DataMatrix string or Digital Link.") var code: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let call = try PackRoutes.verify.call(
                body: .init(code: code), idempotencyKey: "\(Fresh.identifier())")
            let answer = try await server.send(call.request)
            let pack = try call.decode(answer)
            if output.json {
                Output.json(answer)
            } else {
                for line in pack.lines { Output.line(line) }
            }
            if pack.verdict != .genuine { throw QuietExit(status: .checkFailed) }
        }
    }

    struct Trace: RouteCommand {
        static let configuration = CommandConfiguration(
            "pack journey", "Show a pack's events and temperatures at all its holders.",
            examples: "'(01)09521234543213(21)S1'")

        @Argument(help: "The pack's DataMatrix string or Digital Link.") var code: String

        func call() throws -> PrintedCall {
            try PackRoutes.journey.call(query: ["code": code]).printing { journey in
                var lines =
                    journey.pack.lines
                    + journey.steps.map { "\($0.time)  \($0.member)  \($0.words)" }
                let values = journey.temperatures.map(\.celsius)
                if let low = values.min(), let high = values.max() {
                    lines.append(
                        "\(Counted.text(values.count, "reading")) from \(low) to \(high) °C"
                            + (journey.product?.range.map { "; storage range \($0)" } ?? ""))
                }
                return lines + journey.unreachable.map { "\($0) cannot be reached" }
                    + (journey.departed ?? []).map { "\($0) has left the network" }
            }
        }
    }

    struct Stock: RouteCommand {
        static let configuration = CommandConfiguration(
            "pack stock", "List this member's packs by lot, with expiry and waste.",
            examples: "--json")

        @OptionGroup var ledger: ChannelOptions

        func call() throws -> PrintedCall {
            try PackRoutes.stock.call(query: ledger.packQuery).printing(nothing: "no packs") {
                let warnings = ($0.outdatedChannels ?? []).map(PackRoutes.Stock.warning)
                let lines = $0.lots.map { lot in
                    let others = [
                        (lot.blocked, "unusable"), (lot.held, "of these on hold"),
                        (lot.incoming, "incoming"),
                        (lot.outgoing, "outgoing"),
                        (lot.dispensed, "dispensed"), (lot.destroyed, "destroyed"),
                    ].filter { $0.0 > 0 }.map { ", \($0.0) \($0.1)" }
                    let reason = lot.recallReason.map { " (\($0))" } ?? ""
                    return "\(lot.expiry)  \(lot.title)  \(lot.status.rawValue)\(reason)  "
                        + "\(lot.available) available\(others.joined())"
                        + (lot.channel.map { "  on the channel \($0)" } ?? "")
                }
                return lines + warnings
            }
        }
    }

    struct Events: RouteCommand {
        static let configuration = CommandConfiguration(
            "pack events", "List this member's waiting and latest events, with their effects.",
            examples: "095212340000000013")

        @Argument(help: "Only those that name this pack or container.") var code: String?

        func call() throws -> PrintedCall {
            try PackRoutes.events.call(query: ["code": code]).printing(nothing: "no events") {
                $0.events.map { "\($0.time)  \($0.stepWords)  \($0.effect.words)  \($0.key)" }
            }
        }
    }

    struct Shipments: RouteCommand {
        static let configuration = CommandConfiguration(
            "pack shipments", "List the shipments in transit from and to this member.",
            examples: "--json"
        )

        @OptionGroup var ledger: ChannelOptions

        func call() throws -> PrintedCall {
            try PackRoutes.shipments.call(query: ledger.packQuery).printing(
                nothing: "nothing is in transit"
            ) { answer in
                answer.shipments.flatMap { shipment in
                    let head =
                        "\(shipment.id)  \(shipment.shippedAt)  \(shipment.title)"
                        + (shipment.channel.map { "  on the channel \($0)" } ?? "")
                    let contents = shipment.contents?.map {
                        ([$0.words] + $0.warnings).joined(separator: "; ")
                    }
                    return [head] + (contents ?? [ShipmentLine.unknown]).map { "  " + $0 }
                }
            }
        }
    }
}

extension Verification {
    fileprivate var lines: [String] {
        let place = holder.map {
            "held by \($0)" + (shippedTo.map { ", in transit to \($0)" } ?? "")
        }
        let facts = [product, code, place, channel.map { "on the channel \($0)" }]
        return [message, facts.compactMap { $0 }.joined(separator: "  ")]
    }
}
