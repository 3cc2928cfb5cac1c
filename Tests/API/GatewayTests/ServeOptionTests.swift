import ArgumentParser
import CLIKit
@testable import CairnServer
import Foundation
import HTTPKit
import HTTPTypes
import NIOCore
import Testing

@Suite("Options of cairn serve")
struct ServeOptionTests {
    /// The command after it has read a file with these settings.
    private func command(_ settings: [String: Any], _ arguments: [String] = []) throws
        -> ServeCommand
    {
        let file = FileManager.default.temporaryDirectory.appending(path: "\(UUID()).json")
        try JSONSerialization.data(withJSONObject: settings).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        return try ServeCommand.parse(arguments + ["--config", file.path]).configured().command
    }

    @Test func everyOptionHasASettingWithTheSameEffect() throws {
        let help = try JSONSerialization.jsonObject(with: Data(ServeCommand._dumpHelp().utf8))
        let root = (help as? [String: Any])?["command"] as? [String: Any]
        let options = try #require(root?["arguments"] as? [[String: Any]])
        #expect(options.count > 40)
        for option in options {
            let flag = try #require((option["preferredName"] as? [String: String])?["name"])
            guard !["config", "help", "moved", "rolled-back", "take-over"].contains(flag),
                !flag.hasPrefix("no-")
            else {
                continue
            }
            let isFlag = option["kind"] as? String == "flag"
            let isList = option["isRepeating"] as? Bool == true
            let word = flag.replacing("-", with: "")
            let forms = isList ? [word + "s", word + "es", "\(word.dropLast())ies"] : [word]
            let name = try #require(
                OptionSetting.all.map(\.name).first { forms.contains($0.lowercased()) },
                "--\(flag) is missing from OptionSetting.all")
            let isNumber =
                flag.hasPrefix("anchor-") && flag != "anchor-rpc" || flag.hasSuffix("-days")
                || ["backup-keep", "erasure-delay"].contains(flag)
            func value(_ number: Int) -> Any {
                if isFlag { return number == 1 }
                if isNumber { return number }
                if flag == "kind" { return ["hospital", "practice"][number - 1] }
                return isList || flag == "etcd" ? ["\(number)"] : "\(number)"
            }
            let first = flag == "kind" ? "hospital" : "1"
            let needed = flag == "snapshot" ? ["--join=link"] : []
            let arguments = needed + [isFlag ? "--\(flag)" : "--\(flag)=\(first)"]
            let expected = "\(try command([:], arguments))"
            #expect("\(try command([name: NSNull()], needed))" != expected, "\(name)")
            #expect("\(try command([name: value(1)], needed))" == expected, "\(name)")
            #expect("\(try command([name: value(2)], arguments))" == expected, "\(name)")
        }
    }

    @Test func optionsAndSettingsAreValidatedTogether() throws {
        #expect(try command(["join": "link"], ["--snapshot=file"]).snapshot == "file")
        #expect(throws: ValidationError.self) { try command([:], ["--snapshot=file"]) }
        #expect(throws: ValidationError.self) { try command(["sample": true], ["--join=link"]) }
        #expect(throws: CommandFailure.self) { try command(["takeOver": true], []) }
    }

    @Test(arguments: [
        ("--public-url=http://records.example.org", "must be an https URL"),
        ("--public-url=http://localhost.example.org", "must be an https URL"),
        ("--tls-key=key.pem", "a certificate and its key"),
        ("--trusted-proxy=0.0.0.0/0", "every address"), ("--trusted-proxy=nginx", "not an IP"),
    ])
    func unsafeListenersAreRefused(_ option: String, _ words: String) {
        let failure = #expect(throws: CommandFailure.self) {
            try ListenerOptions.parse([option]).plan()
        }
        #expect(failure?.message.contains(words) == true)
    }

    @Test(arguments: [
        ("10.8.0.1", "192.0.2.9, 192.0.2.1, 10.8.0.2", "192.0.2.1"),
        ("::ffff:10.8.0.1", "192.0.2.1:50123", "192.0.2.1"),
        ("10.8.0.1", "[2001:db8::1]:443", "2001:db8::1"),
        ("10.8.0.1", "192.0.2.1, unknown", "10.8.0.1"),
        ("10.9.0.1", "192.0.2.1", "10.9.0.1"), ("127.0.0.1", "192.0.2.1", "127.0.0.1"),
    ])
    func onlyTrustedProxiesNameTheClient(_ remote: String, _ hops: String, _ client: String) throws
    {
        let proxies = try ListenerOptions.parse(["--trusted-proxy=10.8.0.0/24"]).plan().proxies
        var head = HTTPRequest(method: .get, scheme: "http", authority: "a", path: "/")
        head.headerFields[.own("X-Forwarded-For")] = hops
        let address = try SocketAddress(ipAddress: remote, port: 1)
        #expect(proxies.client(head, at: address) == client)
        let unnamed = try ListenerOptions.parse([]).plan().proxies
        #expect(unnamed.client(head, at: address) == address.ipAddress)
    }
}
