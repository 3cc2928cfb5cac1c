import CairnKit
import SupplyChainContract

extension PackCommand {
    /// Codes for the examples.
    private static let pack = "'(01)09521234543213(21)S1'"
    private static let sscc = "095212340000000013"

    private static func configuration(_ action: PackAction, example: String) -> CommandConfiguration
    {
        CommandConfiguration("pack \(action)", action.summary, examples: example)
    }

    struct Register: RouteCommand {
        static let configuration = PackCommand.configuration(
            .register, example: "09521234543213 --name Insulin --min 2 --max 8")

        @Argument(help: "The GTIN of the product.") var gtin: String
        @Option(help: "The name of the product.") var name: String
        @Option(parsing: .unconditional, help: "Lowest storage temperature, in °C.")
        var min: Temperature?
        @Option(parsing: .unconditional, help: "Highest storage temperature, in °C.")
        var max: Temperature?
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.register) {
                $0.gtin = gtin
                $0.name = name
                $0.minCelsius = min
                $0.maxCelsius = max
            }
        }
    }

    struct Location: RouteCommand {
        static let configuration = PackCommand.configuration(.location, example: "9521234000013")

        @Argument(help: "A Global Location Number of this member.") var gln: String
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.location) { $0.gln = gln }
        }
    }

    struct Commission: RouteCommand {
        static let configuration = PackCommand.configuration(
            .commission, example: "09521234543213 --lot L7 --expiry 2030-06 --count 50")

        @Argument(help: "The GTIN of the product.") var gtin: String
        @Option(help: "The lot number.") var lot: String
        @Option(help: "YYYY-MM-DD, or YYYY-MM for the last day of a month.") var expiry: String
        @Option(help: "Number of packs that get random serial numbers.") var count: Int?
        @OptionGroup var serials: Codes
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.commission) {
                $0.gtin = gtin
                $0.lot = lot
                $0.expiry = expiry
                $0.count = count
                let given = try serials.all()
                $0.serials = given.isEmpty ? nil : given
                $0.time = when.time
            }
        }
    }

    struct Aggregate: RouteCommand {
        static let configuration = PackCommand.configuration(
            .aggregate, example: "095212340000000013 --file codes.txt")

        @Argument(help: "The SSCC of the container.") var container: String
        @OptionGroup var codes: Codes
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.aggregate) {
                $0.container = container
                $0.codes = try codes.all()
                $0.time = when.time
            }
        }
    }

    struct Unpack: RouteCommand {
        static let configuration = PackCommand.configuration(.unpack, example: sscc)

        @Argument(help: "The SSCC of the container.") var container: String
        @OptionGroup var codes: Codes
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.unpack) {
                $0.container = container
                $0.codes = try codes.all()
                $0.time = when.time
            }
        }
    }

    struct Ship: RouteCommand {
        static let configuration = PackCommand.configuration(
            .ship, example: "095212340000000013 --to linden-pharmacy")

        @OptionGroup var codes: Codes
        @Option(help: "The name, id or registered GLN of the recipient.") var to: String
        @Flag(help: "Ship packs although they are recalled, expired, on hold or spoilt.")
        var confirm = false
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.ship) {
                $0.codes = try codes.all()
                $0.to = to
                $0.confirm = confirm ? true : nil
                $0.time = when.time
            }
        }
    }

    struct Receive: RouteCommand {
        static let configuration = PackCommand.configuration(.receive, example: sscc)

        @OptionGroup var codes: Codes
        @Flag(help: "Receive packs although they are on hold or their cold chain is broken.")
        var confirm = false
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.receive) {
                $0.setShipmentOrCodes(try codes.all())
                $0.confirm = confirm ? true : nil
                $0.time = when.time
            }
        }
    }

    struct Cancel: RouteCommand {
        static let configuration = PackCommand.configuration(.cancel, example: sscc)

        @OptionGroup var codes: Codes
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.cancel) {
                $0.setShipmentOrCodes(try codes.all())
                $0.time = when.time
            }
        }
    }

    struct Measure: RouteCommand {
        static let configuration = PackCommand.configuration(
            .temperature, example: "095212340000000013 --celsius 5.5")

        @OptionGroup var codes: Codes
        @Option(parsing: .unconditional, help: "The temperature, in °C.") var celsius: Temperature
        @Option(help: "When it was measured, such as 2027-03-01T14:00:00Z. (default: now)")
        var time: String?
        @Flag(help: "Record a reading although it is implausible.") var confirm = false
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.temperature) {
                $0.codes = try codes.all()
                $0.readings = [PackRequest.Reading(time: time, celsius: celsius)]
                $0.confirm = confirm ? true : nil
            }
        }
    }

    struct Dispense: RouteCommand {
        static let configuration = PackCommand.configuration(.dispense, example: pack)

        @OptionGroup var codes: Codes
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.dispense) { $0.codes = try codes.all() }
        }
    }

    struct Undo: RouteCommand {
        static let configuration = PackCommand.configuration(.undo, example: pack)

        @OptionGroup var codes: Codes
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.undo) { $0.codes = try codes.all() }
        }
    }

    struct Destroy: RouteCommand {
        static let configuration = PackCommand.configuration(.destroy, example: pack)

        @OptionGroup var codes: Codes
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.destroy) {
                $0.codes = try codes.all()
                $0.time = when.time
            }
        }
    }

    struct Hold: RouteCommand {
        static let configuration = PackCommand.configuration(.hold, example: "\(sscc) --as stolen")

        @OptionGroup var codes: Codes
        @Option(name: .customLong("as"), help: "stolen, damaged or quarantined.")
        var condition: String
        @Option(help: "Why.") var reason: String?
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.hold) {
                $0.codes = try codes.all()
                $0.condition = condition
                $0.reason = reason
                $0.time = when.time
            }
        }
    }

    struct Release: RouteCommand {
        static let configuration = PackCommand.configuration(.release, example: sscc)

        @OptionGroup var codes: Codes
        @Option(help: "Why.") var reason: String?
        @OptionGroup var when: When
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.release) {
                $0.codes = try codes.all()
                $0.reason = reason
                $0.time = when.time
            }
        }
    }

    struct Correct: RouteCommand {
        static let configuration = PackCommand.configuration(
            .correct, example: "EVENT --reason 'Scanned the wrong case'")

        @Argument(help: "The event's key, from `cairn pack events`.") var event: String
        @Option(help: "What was wrong.") var reason: String
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.correct) {
                $0.event = event
                $0.reason = reason
            }
        }
    }

    struct Move: RouteCommand {
        static let configuration = PackCommand.configuration(.move, example: "\(sscc) --to trade")

        @OptionGroup var codes: Codes
        @Option(help: "A private channel; with --channel, main.") var to: String
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.move) {
                $0.codes = try codes.all()
                $0.to = to
            }
        }
    }

    struct Exit: RouteCommand {
        static let configuration = PackCommand.configuration(.exit, example: "--channel trade")

        @OptionGroup var change: Change

        func call() throws -> PrintedCall { try change.call(.exit) { _ in } }
    }

    struct Recall: RouteCommand {
        static let configuration = PackCommand.configuration(
            .recall, example: "09521234543213 --lot L7 --reason 'Glass particles'")

        @Argument(help: "The GTIN of the product.") var gtin: String
        @Option(help: "The lot number.") var lot: String
        @Option(help: "Why; every holder sees it.") var reason: String?
        @OptionGroup var change: Change

        func call() throws -> PrintedCall {
            try change.call(.recall) {
                $0.gtin = gtin
                $0.lot = lot
                $0.reason = reason
            }
        }
    }
}

extension PackRequest {
    /// A shipment's id has 32 hexadecimal digits; so may an element string, which begins with 01
    /// and a GTIN.
    fileprivate mutating func setShipmentOrCodes(_ given: [String]) {
        if given.count == 1, Identifier(hex: given[0]) != nil, (try? TradeUnit(given[0])) == nil {
            shipment = given[0]
        } else {
            codes = given
        }
    }
}

extension Temperature: ExpressibleByArgument {
    package init?(argument: String) { self.init(argument) }
}
