import CairnKit
import NodeHost
import Synchronization

/// What a node logs as it starts.
extension ServeCommand {
    /// Opens the node's log, and says there which network this is.
    static func logger(_ node: CairnNode, _ level: Logger.Level) -> Logger {
        let logger = JSONLogHandler.logger(
            "cairn", sink: LogSink(path: node.configuration.directory.log + "/cairn.log"),
            level: level, clock: WallClock.nowMs)
        logger.notice(
            node.isNew ? "founded a network" : "opened the network",
            metadata: [
                "network": "\(node.identity.genesis.digest)", "node": "\(node.identity.node)",
                "height": "\(node.engine.head.tip.height)",
                "recoveredBlocks": "\(node.recoveredBlocks)",
            ])
        return logger
    }

    /// Logs the progress of long steps of the start, which come before the node's own log is open.
    /// A step that is done at its first report is not worth a line.
    static func startProgress(_ directory: DataDirectory, _ level: Logger.Level)
        -> @Sendable (_ step: String, _ done: Double) -> Void
    {
        let running = Mutex<(logger: Logger, reported: ContinuousClock.Instant)?>(nil)
        return { step, done in
            running.withLock { running in
                let isDue = running.map { done == 1 || $0.reported + progressPause < .now }
                guard isDue ?? (done < 1) else { return }
                let logger =
                    running?.logger
                    ?? JSONLogHandler.logger(
                        "cairn", sink: LogSink(path: directory.log + "/cairn.log"), level: level,
                        clock: WallClock.nowMs)
                logger.notice("\(step)", metadata: ["percent": "\(Int(done * 100))"])
                running = (logger, .now)
                if done == 1 { running = nil }
            }
        }
    }

    private static let progressPause = Duration.seconds(2)

    /// Logs warnings about settings that the operator may not have intended.
    func warn(
        _ address: ListenAddress, _ directory: DataDirectory, _ unheeded: [String],
        _ logger: Logger
    ) throws {
        if Installation.isQuickBuild { logger.warning("\(Installation.quickBuildWarning)") }
        if !unheeded.isEmpty {
            logger.warning(
                "these settings are ignored: they were fixed when the network was created",
                metadata: ["settings": "\(unheeded.joined(separator: ", "))"])
        }
        if keys.secretsFrom != nil, try directory.keysFile.protection() == .file {
            logger.warning(
                "the node's keys have no passphrase; set one with `cairn secrets protect`")
        }
        if !address.isLoopback, listener.tlsCertificate == nil {
            logger.warning(
                "serving plain HTTP beyond loopback; use --tls-certificate or a TLS proxy",
                metadata: ["listen": "\(address.urlHost):\(address.port)"])
        }
    }
}
