using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Sends mail under the rules of callbacks: their allowed networks, their proxy and their trusted root certificates. No
/// other file uses MailKit, so it is loaded only for the first mail. Never throws because of a server. Thread-safe.
/// </summary>
internal sealed class MailSender(SenderOptions options, TimeProvider time, ILogger logger)
{
    /// <summary>Many servers wait before they greet, and scan a mail before they accept it.</summary>
    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan MaxFarewell = TimeSpan.FromSeconds(1);

    private readonly CallbackConnector _connector = CallbackConnector.Of(options, time, logger);

    /// <param name="server">An smtp or smtps URL with a port.</param>
    /// <param name="id">The same for each attempt, so that a mailbox can drop a second copy.</param>
    public async Task<CallbackAnswer> SendAsync(Uri server, Mail mail, string id, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(MaxTime, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        using var client = new Client(options.Tls, mail.Recipients.Count);
        try
        {
            using var message = MessageOf(mail, id);
            await using var connection = await _connector.OpenAsync(server, either.Token);
            client.LocalDomain = GreetingOf(connection);
            await client.ConnectAsync(connection, server.IdnHost, server.Port, SecurityOf(server, mail), either.Token);
            if (mail.Account.User.Length > 0)
                await client.AuthenticateAsync(mail.Account.User, mail.Account.Password, either.Token);
            await client.SendAsync(
                message, MailboxOf(mail.Account.From), mail.Recipients.Select(MailboxOf), either.Token);
            if (client.Deferred.Count > 0)
                mail.Deferred?.Invoke(client.Deferred);

            using var farewell = new CancellationTokenSource(MaxFarewell, time);
            await client.DisconnectAsync(quit: true, farewell.Token).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            foreach (var reply in client.Refused)
                logger.RecipientRefused(server.Host, reply);
            return new CallbackAnswer { IsOk = true, Text = string.Join("; ", client.Refused) };
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return new CallbackAnswer { IsOk = false, IsCutOff = true };
        }
        catch (Exception failure) when (failure is IOException or SocketException or OperationCanceledException
            or TimeoutException or CommandException or ProtocolException or SslHandshakeException or SaslException
            or AuthenticationException or NotSupportedException or FormatException
            or ServiceNotAuthenticatedException or ResourceExhaustedException)
        {
            return new CallbackAnswer
            {
                IsOk = false,
                Error = ErrorOf(failure, client),
                IsFinal = failure is SmtpCommandException { ErrorCode: SmtpErrorCode.MessageNotAccepted } refusal
                    && IsPermanent(refusal.StatusCode),
            };
        }
    }

    private static bool IsPermanent(SmtpStatusCode status) => (int)status >= 500;

    private static MailboxAddress MailboxOf(string address) => new("", address);

    /// <summary>RFC 5321, 4.1.4: a full domain name, or else an address, which MailKit puts in brackets.</summary>
    private static string GreetingOf(Stream connection)
    {
        var name = Dns.GetHostName().TrimEnd('.');
        if (name.Contains('.') && name.All(static sign => char.IsAsciiLetterOrDigit(sign) || sign is '.' or '-'))
            return name;
        var own = ((connection as NetworkStream)?.Socket.LocalEndPoint as IPEndPoint)?.Address ?? IPAddress.Loopback;

        // The copy from the bytes drops the scope of an IPv6 address, such as "%2".
        return $"{(own.IsIPv4MappedToIPv6 ? own.MapToIPv4() : new IPAddress(own.GetAddressBytes()))}";
    }

    /// <summary>A password never travels unencrypted.</summary>
    private static SecureSocketOptions SecurityOf(Uri server, Mail mail)
    {
        if (server.Scheme == MailAccount.SecureScheme)
            return SecureSocketOptions.SslOnConnect;
        if (mail.Account.User.Length > 0)
            return SecureSocketOptions.StartTls;
        return mail.Account.UsesStartTls ? SecureSocketOptions.StartTlsWhenAvailable : SecureSocketOptions.None;
    }

    private static string ErrorOf(Exception failure, Client client) => failure switch
    {
        OperationCanceledException => AlertErrors.NoResponse.With(MaxTime.TotalSeconds),
        SmtpCommandException refusal => $"SMTP {(int)refusal.StatusCode}: {refusal.Message}",
        AuthenticationException => AlertErrors.LoginRefused.With(failure.Message),
        SslHandshakeException when client.Objection is { } why => AlertErrors.BadCertificate.With(why),
        SslHandshakeException => AlertErrors.HandshakeFailed.With(),
        SocketException socket => FailureText.OfSocket(socket),
        _ => failure.Message,
    };

    private MimeMessage MessageOf(Mail mail, string id)
    {
        var from = new MailboxAddress("xcron", mail.Account.From);

        // A mailbox drops a mail whose id it knows. Two teams can get different mails with the same alert id, so the id
        // of the mail also has a hash of its recipients and its text.
        var hash = new ContentHash();
        hash.Append(Encoding.UTF8.GetBytes($"{string.Join(',', mail.Account.To)}\n{mail.Text}"));
        var message = new MimeMessage
        {
            From = { from },
            Subject = mail.Subject,
            Date = time.GetUtcNow(),
            MessageId = $"{id}.{(ulong)hash.Value:x16}@{from.Domain}",
            Body = new BodyBuilder { TextBody = mail.Text, HtmlBody = mail.Html }.ToMessageBody(),
        };
        message.To.AddRange(mail.Account.To.Select(MailboxOf));

        // RFC 3834: with this header, a mailbox sends no automatic reply, such as "out of office".
        message.Headers.Add("Auto-Submitted", "auto-generated");
        return message;
    }

    private sealed class Client(CallbackTls tls, int recipients) : SmtpClient
    {
        /// <summary>Why the server's certificate was not accepted, or null.</summary>
        public string? Objection { get; private set; }

        /// <summary>The recipients that the server has refused, with its replies.</summary>
        public List<string> Refused { get; } = [];

        /// <summary>Those of them that it may take later.</summary>
        public List<string> Deferred { get; } = [];

        protected override SslClientAuthenticationOptions GetSslClientAuthenticationOptions(
            string host, RemoteCertificateValidationCallback remoteCertificateValidationCallback)
        {
            // MailKit has already given its own callback to the SslStream, which refuses a different one in the
            // options. That callback calls ServerCertificateValidationCallback, so xcron's check goes there.
            var options = tls.OptionsFor(host, objection => Objection = objection);
            ServerCertificateValidationCallback = options.RemoteCertificateValidationCallback;
            options.RemoteCertificateValidationCallback = remoteCertificateValidationCallback;
            return options;
        }

        /// <summary>A mailbox that is full or gone must not keep alerts from the others.</summary>
        protected override void OnRecipientNotAccepted(
            MimeMessage message, MailboxAddress mailbox, SmtpResponse response)
        {
            Refused.Add($"{mailbox.Address}: SMTP {(int)response.StatusCode}: {response.Response}");
            if (!IsPermanent(response.StatusCode))
                Deferred.Add(mailbox.Address);
            if (Refused.Count == recipients)
                base.OnRecipientNotAccepted(message, mailbox, response);
        }
    }
}
