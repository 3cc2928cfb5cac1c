import NIOCore

extension Channel {
    /// Closes the connection if the peer acknowledges nothing for `seconds`, as when its host is
    /// down or a firewall dropped the connection. By default the kernel waits 15 minutes, or
    /// forever if idle.
    func endUnacknowledged(afterSeconds seconds: Int) -> EventLoopFuture<Void> {
        // TCP_KEEPIDLE, TCP_KEEPINTVL and TCP_USER_TIMEOUT (milliseconds): tcp(7).
        let options: [(ChannelOptions.Types.SocketOption, Int)] = [
            (.socketOption(.so_keepalive), 1),
            (.tcpOption(NIOBSDSocket.Option(rawValue: 4)), max(1, seconds / 3)),
            (.tcpOption(NIOBSDSocket.Option(rawValue: 5)), max(1, seconds / 3)),
            (.tcpOption(NIOBSDSocket.Option(rawValue: 18)), 1_000 * seconds),
        ]
        return EventLoopFuture.andAllSucceed(
            options.map { option, value in setOption(option, value: value) }, on: eventLoop)
    }
}
