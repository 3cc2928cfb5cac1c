import CairnKit
import DICOMNetwork

/// A setting of the configuration file that stands for an option of `cairn serve`.
struct OptionSetting: Sendable {
    /// Sets the option, unless the command line has.
    typealias Default = @Sendable (inout ServeCommand) -> Void
    private typealias Path<Value> = any WritableKeyPath<ServeCommand, Value> & Sendable

    let name: String
    let read: @Sendable (any SingleValueDecodingContainer) throws -> Default

    /// One for each option but `--config` and those that must not apply to every start.
    static let all: [OptionSetting] = [
        OptionSetting("data", \.dataFolder),
        OptionSetting("member", \.member),
        OptionSetting("kind", \.kind),
        OptionSetting("join", \.join),
        OptionSetting("snapshot", \.snapshot),
        OptionSetting("sample", \.sample),
        OptionSetting("leader", \.leader),
        OptionSetting("peerListen", \.peerListen),
        OptionSetting("peerURL", \.peerURL),
        OptionSetting("passphrase", \.passphrase),
        OptionSetting("erasureDelay", \.erasureDelay),
        OptionSetting("listen", \.listener.listen),
        OptionSetting("publicURL", \.listener.publicURL),
        OptionSetting("tlsCertificate", \.listener.tlsCertificate),
        OptionSetting("tlsKey", \.listener.tlsKey),
        OptionSetting("trustedProxies", \.listener.trustedProxy),
        OptionSetting("secretsFrom", \.keys.secretsFrom),
        OptionSetting("json", \.output.json),
        OptionSetting("partners", \.partners.partner),
        OptionSetting("sealByX25519", \.partners.sealByX25519),
        OptionSetting("emergencyJournal", \.partners.emergencyJournal),
        OptionSetting("offlineWrites", \.partners.offlineWrites),
        OptionSetting("orderAlone", \.partners.orderAlone),
        OptionSetting("witnesses", \.outside.witness),
        OptionSetting("witnessLogs", \.outside.witnessLog),
        OptionSetting("timestampAuthority", \.outside.timestampAuthority),
        OptionSetting("timestampCertificates", \.outside.timestampCertificates),
        OptionSetting("timestampRequired", \.outside.timestampRequired),
        OptionSetting("noticeHosts", \.outside.noticeHost),
        OptionSetting("importSources", \.outside.importSource),
        OptionSetting("hostFragments", \.hosting.hostFragments),
        OptionSetting("jurisdiction", \.hosting.jurisdiction),
        OptionSetting("profile", \.machine.profile),
        OptionSetting("slowLink", \.machine.slowLink),
        OptionSetting("etcd", \.etcd.urls),
        OptionSetting("etcdCA", \.etcd.etcdCA),
        OptionSetting("etcdCert", \.etcd.etcdCert),
        OptionSetting("etcdKey", \.etcd.etcdKey),
        OptionSetting("etcdUser", \.etcd.etcdUser),
        OptionSetting("etcdPassword", \.etcd.etcdPassword),
        OptionSetting("quorum", \.etcd.quorum),
        OptionSetting("mllpListen", \.mllp.mllpListen),
        OptionSetting("mllpSenders", \.mllp.mllpSender),
        OptionSetting("mllpCert", \.mllp.mllpCert),
        OptionSetting("mllpKey", \.mllp.mllpKey),
        OptionSetting("mllpUser", \.mllp.mllpUser),
        OptionSetting("mllpResultsTo", \.mllp.mllpResultsTo),
        OptionSetting("mllpResultsCA", \.mllp.mllpResultsCA),
        OptionSetting("dicomListen", \.dicom.dicomListen),
        OptionSetting("dicomTitle", \.dicom.dicomTitle),
        OptionSetting("backupTo", \.backup.backupTo),
        OptionSetting("backupKey", \.backup.backupKey),
        OptionSetting("backupWait", \.backup.backupWait),
        OptionSetting("backupKeep", \.backup.backupKeep),
        OptionSetting("coldLogs", \.backup.coldLogs),
        OptionSetting("coldLogsDays", \.backup.coldLogsDays),
        OptionSetting("anchorRPC", \.anchor.anchorRPC),
        OptionSetting("anchorMinutes", \.anchor.anchorMinutes),
        OptionSetting("anchorMaxGwei", \.anchor.anchorMaxGwei),
        OptionSetting("anchorConfirmations", \.anchor.anchorConfirmations),
    ]

    private init<Value: OptionValue & Sendable>(_ name: String, _ path: Path<Value>) {
        self.name = name
        read = { container in
            let value = container.decodeNil() ? Value.unset : try container.decode(Value.self)
            return { if $0[keyPath: path] == .unset { $0[keyPath: path] = value } }
        }
    }
}

private protocol OptionValue: Decodable, Equatable {
    /// The value of an option that is not on the command line.
    static var unset: Self { get }
}

extension Optional: OptionValue where Wrapped: Decodable & Equatable {
    fileprivate static var unset: Self { nil }
}
extension [String]: OptionValue { fileprivate static var unset: Self { [] } }
extension Bool: OptionValue { fileprivate static var unset: Self { false } }
