package import Contracts
import LedgerCore

/// The answer to a scan. Of several that apply, the first in this order is given.
package enum PackVerdict: String, Sendable, CaseIterable {
    case scannerFault = "scanner-fault"
    case unknownSerial = "unknown-serial"
    case mismatch = "lot-or-expiry-mismatch"
    case stolen
    case recalled
    case alreadyDispensed = "already-dispensed"
    case destroyed
    case damaged
    case quarantined
    case expired
    case coldChainBroken = "cold-chain-broken"
    /// Another ledger has its status.
    case inChannel = "in-channel"
    case genuine

    /// Of a pack that the ledger knows.
    package init(_ pack: WirePackState, _ lot: WireLotState, nowMs: UInt64) {
        if pack.withdrawn {
            self = .unknownSerial
        } else if pack.hold == .stolen {
            self = .stolen
        } else if lot.recalledMs != 0 {
            self = .recalled
        } else if pack.status != .active {
            self = pack.status == .dispensed ? .alreadyDispensed : .destroyed
        } else if pack.isHeld {
            self = pack.hold == .damaged ? .damaged : .quarantined
        } else if ExpiryDate(day: lot.expiryDay).daysLeft(atMs: nowMs) < 0 {
            self = .expired
        } else {
            self =
                pack.coldChainBroken ? .coldChainBroken : pack.away.isEmpty ? .genuine : .inChannel
        }
    }

    /// Why the contract does not dispense such a pack; `nil` for a genuine one.
    package var refusal: RefusalReason? {
        switch self {
        case .scannerFault, .unknownSerial, .mismatch: .packUnknown
        case .stolen: .packStolen
        case .damaged: .packDamaged
        case .quarantined: .packQuarantined
        case .recalled: .packRecalled
        case .alreadyDispensed: .packDispensed
        case .destroyed: .packDestroyed
        case .expired: .packExpired
        case .coldChainBroken: .packColdChain
        case .inChannel: .packElsewhere
        case .genuine: nil
        }
    }

    /// In plain words, such as "unknown serial".
    package var words: String { String(rawValue.map { $0 == "-" ? " " : $0 }) }
}

/// How a scanner has garbled a code.
package enum ScannerFault: String, Sendable {
    case missingSeparator = "missing-separator"
    case capsLock = "caps-lock"
    case keyboardLayout = "keyboard-layout"
    case missingLot = "missing-lot"

    var advice: String {
        switch self {
        case .missingSeparator: "the GS separator is missing; set the scanner to send it"
        case .capsLock: "upper and lower case are wrong; turn caps lock off"
        case .keyboardLayout: "Y and Z are swapped; match the scanner's keyboard layout"
        case .missingLot: "this product's code needs its lot number (10); use the whole code"
        }
    }
}

/// A scan, compared with the ledger's state. A genuine pack takes two lookups.
package struct PackCheck: Sendable {
    package private(set) var verdict: PackVerdict
    /// After a scanner fault, what the code most likely was.
    package let code: PackCode
    /// `nil` unless serial number, lot and expiry are the ledger's.
    package private(set) var pack: WirePackState?
    package private(set) var lot: WireLotState?
    package private(set) var faults: [ScannerFault] = []
    /// On main: the private channels that have the pack, or may have commissioned it.
    package private(set) var channels: [String] = []
    private var isConfirmed = false

    /// - Throws: `PackCodeError` for a text that is no pack's code, even with a scanner fault.
    package init(scan text: String, _ state: StateOverlay, nowMs: UInt64) throws {
        let scan = try Scan(text)
        let written = Result { () throws(PackCodeError) in try PackCode(scan.elements()) }
        let plain = try? written.get()
        let direct = try plain.map { try PackCheck($0, state, nowMs: nowMs) }
        if let direct, direct.pack != nil {
            self = direct
            return
        }
        let repaired = scan.repaired().compactMap { try? PackCode($0) }.filter { $0 != plain }
        for code in (plain.map { [$0] } ?? []) + repaired {
            let separator: [ScannerFault] = code == plain ? [] : [.missingSeparator]
            for (faults, retyped) in PackCheck.retypings(of: code) where retyped != plain {
                guard try PackCheck(retyped, state, nowMs: nowMs).pack != nil else { continue }
                self.init(retyped, faults: separator + faults)
                return
            }
        }
        if let plain, let recased = try PackCheck.recased(plain, state) {
            self.init(recased, faults: [.capsLock])
            return
        }
        // The ledger has no such pack, but the text itself shows that it was not read properly.
        if let whole = repaired.first(where: { $0.lot != nil && $0.expiry != nil }),
            plain?.lot == nil, plain?.expiry == nil
        {
            self.init(whole, faults: [.missingSeparator])
        } else if let plain, scan.hasInvertedIdentifier {
            self.init(plain, faults: [.capsLock])
        } else {
            self = try direct ?? PackCheck(written.get(), state, nowMs: nowMs)
        }
    }

    private init(_ code: PackCode, faults: [ScannerFault]) {
        verdict = .scannerFault
        self.code = code
        self.faults = faults
    }

    /// Compares a code as it is. A lot or an expiry that it does not have is not compared.
    package init(_ code: PackCode, _ state: StateOverlay, nowMs: UInt64) throws {
        verdict = .unknownSerial
        self.code = code
        guard let pack = try state.pack(code.token), !pack.withdrawn,
            let lot = try state.lot(pack.lot)
        else {
            if try !state.isChannel() { try findPrivateLot(state, nowMs: nowMs) }
            return
        }
        verdict = .mismatch
        if let number = code.lot, PackToken.lot(code.gtin, number) != Identifier(pack.lot) {
            return
        }
        if let expiry = code.expiry, expiry.day != lot.expiryDay { return }
        verdict = PackVerdict(pack, lot, nowMs: nowMs)
        self.pack = pack
        self.lot = lot
        if !pack.away.isEmpty { channels = [pack.away] }
    }

    /// Main knows a private lot, but not its serial numbers.
    private mutating func findPrivateLot(_ state: StateOverlay, nowMs: UInt64) throws {
        guard let number = code.lot else {
            channels = try state.product(PackToken.product(code.gtin))?.channels ?? []
            if !channels.isEmpty { verdict = .inChannel }
            return
        }
        guard let lot = try state.lot(PackToken.lot(code.gtin, number).bytes), !lot.home.isEmpty
        else { return }
        var pack = WirePackState()
        pack.away = lot.home
        channels = [lot.home]
        let differs = code.expiry.map { $0.day != lot.expiryDay } ?? false
        verdict = differs ? .mismatch : PackVerdict(pack, lot, nowMs: nowMs)
    }

    /// Applies the answer of somebody with access to `channels` on whether one of them has the
    /// pack.
    package mutating func confirm(_ exists: Bool) {
        if exists {
            isConfirmed = true
        } else {
            verdict = .unknownSerial
            channels = []
        }
    }

    /// Where a product has private lots, no contract keeps their serial numbers apart. A code
    /// without its lot could then get the status of another pack.
    package mutating func requireLot(_ main: StateOverlay) throws {
        guard code.lot == nil, verdict == .genuine || verdict == .alreadyDispensed,
            try main.product(PackToken.product(code.gtin))?.channels.isEmpty == false
        else { return }
        verdict = .scannerFault
        faults = [.missingLot]
    }

    /// Judges a dispensed pack as if it were in stock, for another attempt at the same dispense.
    package mutating func ignoreDispense(nowMs: UInt64) {
        guard verdict == .alreadyDispensed, var pack, let lot else { return }
        pack.status = .active
        verdict = PackVerdict(pack, lot, nowMs: nowMs)
    }

    /// The code, and what it would be without each fault of a keyboard.
    private static func retypings(of code: PackCode) -> [([ScannerFault], PackCode)] {
        func retyped(_ change: (UInt8) -> UInt8) -> PackCode {
            func text(_ text: String) -> String {
                let bytes = text.utf8.map { (97...122).contains($0 | 0x20) ? change($0) : $0 }
                return String(decoding: bytes, as: UTF8.self)
            }
            var copy = code
            copy.serial = text(code.serial)
            copy.lot = code.lot.map(text)
            return copy
        }
        let changed: [([ScannerFault], PackCode)] = [
            ([.capsLock], retyped { $0 ^ 0x20 }),
            ([.keyboardLayout], retyped { $0 | 0x20 >= UInt8(ascii: "y") ? $0 ^ 3 : $0 }),
        ]
        return [([], code)] + changed.filter { $0.1 != code }
    }

    /// The registered code that a scanner sent all in one case, as some do under caps lock.
    private static func recased(_ code: PackCode, _ state: StateOverlay) throws -> PackCode? {
        let all = code.serial + (code.lot ?? "")
        guard all == all.uppercased() || all == all.lowercased() else { return nil }
        for serial in casings(of: code.serial) {
            guard let pack = try state.pack(PackToken.pack(code.gtin, serial)) else { continue }
            var found = code
            found.serial = serial
            found.lot = code.lot.flatMap { lot in
                casings(of: lot).first { PackToken.lot(code.gtin, $0) == Identifier(pack.lot) }
                    ?? lot
            }
            if try PackCheck(found, state, nowMs: 0).pack != nil { return found }
        }
        return nil
    }

    /// Letters whose every casing is tried: 256 lookups, about a millisecond.
    private static let casedLettersMax = 8

    private static func casings(of text: String) -> [String] {
        let bytes = Array(text.utf8)
        let letters = bytes.indices.filter { (97...122).contains(bytes[$0] | 0x20) }
        guard letters.count <= casedLettersMax else {
            return [text.uppercased(), text.lowercased()]
        }
        return (0..<1 << letters.count).map { mask in
            var changed = bytes
            for (bit, place) in letters.enumerated() where mask >> bit & 1 == 1 {
                changed[place] ^= 0x20
            }
            return String(decoding: changed, as: UTF8.self)
        }
    }

    /// The verdict and what to do, in lower case and without a full stop.
    package var sentence: String { "\(verdict.words): \(advice)" }

    /// What the verdict means for whoever holds the pack.
    package var advice: String {
        switch verdict {
        case .genuine: "the pack is registered and in date"
        case .inChannel where pack == nil && !isConfirmed:
            "only a private channel knows whether this serial number exists; do not dispense the "
                + "pack until its holder has moved it to main"
        case .inChannel:
            "the pack is registered, and a private channel has its status; do not dispense it "
                + "until its holder has moved it to main"
        case .scannerFault: faults.map(\.advice).joined(separator: "; ") + ", and scan again"
        case .unknownSerial:
            "no such pack was commissioned; set it aside as a suspected counterfeit"
        case .mismatch: "the serial number belongs to another lot or expiry; set the pack aside"
        case .stolen: "the pack was reported stolen; set it aside and tell its manufacturer"
        case .damaged: "the pack was reported damaged; do not dispense it"
        case .quarantined: "the pack is in quarantine; do not dispense it until it is released"
        case .recalled: "the manufacturer has recalled this lot; do not dispense the pack"
        case .alreadyDispensed: "a pack with this serial number was handed out; set this one aside"
        case .destroyed: "a pack with this serial number was written off; set this one aside"
        case .expired: "the pack is past its expiry date; do not dispense it"
        case .coldChainBroken: "the pack was outside its storage range; do not dispense it"
        }
    }
}
