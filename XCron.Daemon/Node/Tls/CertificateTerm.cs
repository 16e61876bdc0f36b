namespace XCron.Daemon.Node.Tls;

/// <summary>When a certificate that this node needs is valid, in Unix milliseconds.</summary>
/// <param name="Setting">The setting that names its file, such as tls.peer_cert.</param>
internal sealed record CertificateTerm(string Setting, long StartMs, long EndMs);
