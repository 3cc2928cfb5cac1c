import LedgerCore
import Testing

@testable import Identity

@Suite struct PrintedWalletTests {
    private let pin = PrintedWallet.newPIN()

    private func wallet() throws -> Wallet {
        try Wallet(
            network: Digest.sha256([1]), person: .test(1), member: nil, label: "Ada", server: nil,
            keys: [.generate(), .generate(.p256)])
    }

    @Test func paperAndPINGiveTheKeysBack() throws {
        let wallet = try wallet()
        let digits = try PrintedWallet(wallet, pin: pin, cost: .minimum).digits
        // As somebody types it.
        let half = digits.count / 2
        let typed = "\(digits.prefix(half)) \n\(digits.suffix(digits.count - half))\n".lowercased()
        let read = try PrintedWallet(digits: typed, path: "p")
        let restored = try read.open(
            pin: pin.filter { $0 != " " }, label: "again", server: "http://localhost:1")
        #expect(restored.network == wallet.network && restored.person == wallet.person)
        #expect(restored.keys.map(\.secret) == wallet.keys.map(\.secret))
        #expect(restored.label == "again" && restored.server == "http://localhost:1")
        #expect { try read.open(pin: "0000 0000 000", label: "", server: nil) } throws: {
            code($0, .wrongPIN)
        }
        let hidden = [wallet.person.bytes, wallet.network.bytes] + wallet.keys.map(\.secret)
        for bytes in hidden { #expect(!typed.contains(Hex.encode(bytes))) }
    }

    @Test func aMistypedDigitIsNoWrongPIN() throws {
        let digits = Array(try PrintedWallet(wallet(), pin: pin, cost: .minimum).digits)
        for place in digits.indices {
            var typed = digits
            typed[place] = typed[place] == "7" ? "1" : "7"
            #expect { try PrintedWallet(digits: String(typed), path: "p") } throws: {
                code($0, .damaged)
            }
        }
        for cut in [0, 1, 2, 94, digits.count - 2] {
            #expect { try PrintedWallet(digits: String(digits[..<cut]), path: "p") } throws: {
                code($0, .damaged)
            }
        }
    }

    @Test func aPINHasTwelveDigits() {
        for _ in 0..<100 {
            let groups = PrintedWallet.newPIN().split(separator: " ")
            #expect(groups.map(\.count) == [4, 4, 4])
            #expect(groups.joined().allSatisfy { ("0"..."9").contains($0) })
        }
    }
}
