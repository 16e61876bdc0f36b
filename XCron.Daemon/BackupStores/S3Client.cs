using System.Net.Sockets;
using Amazon;
using Amazon.Runtime;
using Amazon.RuntimeDependencies;
using Amazon.S3;
using Amazon.SecurityToken;
using XCron.Daemon.Platform.Network;

namespace XCron.Daemon.BackupStores;

/// <summary>Sets up the client of the AWS SDK: its address, its credentials and its connections.</summary>
internal static class S3Client
{
    private const string UsualRegion = "us-east-1";
    private const int MaxRetries = 2;

    public static AmazonS3Client Open(BackupOptions options)
    {
        var aws = options.Aws;
        var config = new AmazonS3Config
        {
            MaxErrorRetry = MaxRetries,
            HttpClientFactory = new Connections(),

            // Many other stores refuse the newer checksums. All of them know Content-MD5.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (options.S3Endpoint.Length == 0)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(aws.Region);
        }
        else
        {
            config.ServiceURL = options.S3Endpoint;
            config.ForcePathStyle = options.HasBucketInPath;
            config.AuthenticationRegion = aws.Region.Length > 0 ? aws.Region : UsualRegion;
        }

        if (options.S3CredentialChain)
        {
            // For a web identity. The SDK would load this client by reflection, which a native binary cannot do.
            GlobalRuntimeDependencyRegistry.Instance.RegisterSecurityTokenServiceClient(static context =>
                new AmazonSecurityTokenServiceClient(
                    new AnonymousAWSCredentials(),
                    context.SecurityTokenServiceClientContextData.Region ?? RegionEndpoint.USEast1));
            return new AmazonS3Client(config);
        }

        // Keys and region are given, and the SDK must not look for anything else on the network.
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        return new AmazonS3Client(
            aws.SessionToken.Length > 0
                ? new SessionAWSCredentials(aws.KeyId, aws.Secret, aws.SessionToken)
                : new BasicAWSCredentials(aws.KeyId, aws.Secret),
            config);
    }

    private sealed class Connections : HttpClientFactory
    {
        private const int TcpNotSentLowWater = 25;
        private const int MaxUnsentBytes = 64 * 1024;

        /// <summary>Has no timeout of its own, because <see cref="BackupDeadline"/> limits each call.</summary>
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
            new(new SocketsHttpHandler { AllowAutoRedirect = false, ConnectCallback = ConnectAsync })
            {
                Timeout = Timeout.InfiniteTimeSpan,
            };

        /// <summary>
        /// Limits the unsent bytes of the socket. Linux would buffer megabytes at once. While a slow line sends them,
        /// the deadline would see no progress, and would end the backup.
        /// </summary>
        private static async ValueTask<Stream> ConnectAsync(
            SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            var connection = (NetworkStream)await Dialer.ConnectAsync(context, cancellationToken);
            if (OperatingSystem.IsLinux())
                LimitUnsent(connection.Socket);
            return connection;
        }

        private static void LimitUnsent(Socket socket)
        {
            try
            {
                socket.SetRawSocketOption(
                    (int)SocketOptionLevel.Tcp, TcpNotSentLowWater, BitConverter.GetBytes(MaxUnsentBytes));
            }
            catch (SocketException)
            {
                // Some sandboxes lack that option. A small send buffer works too, but slows down distant uploads.
                socket.SendBufferSize = 4 * MaxUnsentBytes;
            }
        }
    }
}
