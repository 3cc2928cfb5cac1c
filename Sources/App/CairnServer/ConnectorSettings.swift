import CairnKit
import DICOMNetwork
import Etcd
import HL7v2
import Setup

/// The settings of `cairn serve` that are reloaded when their certificate files change.
struct ConnectorSettings {
    let certificates = CertificateWatch(clock: WallClock.nowMs)
    private(set) var mail: MailServer?
    private(set) var hl7: [MLLPSettings]
    private(set) var dicom: DICOMOptions.Plan?
    private(set) var timestamps: TimestampPlan?

    init(_ command: ServeCommand, _ settings: ServeConfiguration) throws {
        let mail = try certificates.load { try settings.mail() }
        let hl7 = try certificates.load { [options = command.mllp] in
            try options.settings(settings.file)
        }
        let dicom = try certificates.load { [options = command.dicom] in
            try options.plan(settings.file)
        }
        let timestamps = try certificates.load { [options = command.outside] in
            try options.plan(settings)
        }
        self.mail = mail()
        self.hl7 = hl7()
        self.dicom = dicom()
        self.timestamps = timestamps()
        self.mail?.reloaded = mail
        self.timestamps?.reloaded = timestamps
        self.dicom?.settings.reloaded = { dicom()?.settings }
        for place in self.hl7.indices { self.hl7[place].reloaded = { hl7()[place] } }
    }

    /// Where HL7 and DICOM listen.
    var addresses: [ListenAddress?] {
        [dicom?.address] + hl7.map { $0.listen.flatMap { ListenAddress("\($0.host):\($0.port)") } }
    }

    /// Watches etcd's files too, which its clients read themselves.
    func enable(at node: CairnNode) throws {
        try certificates.load { [etcd = node.configuration.etcd] in
            for case let path? in [etcd.authority, etcd.certificate, etcd.key] {
                try WatchedFiles.read(path)
            }
            try etcd.checkFiles()
        }
        try certificates.enable(at: node)
    }
}
