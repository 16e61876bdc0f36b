using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Gateways;

/// <summary>A common gateway with its ordinary settings for one service.</summary>
/// <param name="Name">The names of its tasks begin with it.</param>
/// <param name="Program">One that <see cref="ReverseProxy"/> can start.</param>
/// <param name="Settings">For the address of the service, and the seconds that the gateway waits for it.</param>
internal sealed record RealGateway(string Name, string Program, Func<string, int, string> Settings)
{
    public static readonly RealGateway Nginx = new("nginx", "nginx", static (service, limit) => $$"""
        server { listen 8080; location / { proxy_pass http://{{service}}; proxy_read_timeout {{limit}}s; } }
        """);

    public static readonly RealGateway[] All =
    [
        Nginx,

        // Heroku's router answers 503 when it gives up.
        new("nginx-503", "nginx", static (service, limit) => $$"""
            server {
                listen 8080;
                location / { proxy_pass http://{{service}}; proxy_read_timeout {{limit}}s; error_page 504 = @late; }
                location @late { return 503; }
            }
            """),
        new("haproxy", "haproxy", static (service, limit) => $"""
            defaults
                mode http
                maxconn 200
                timeout connect 5s
                timeout client {limit}s
                timeout server {limit}s
            listen shop
                bind :8080
                server one {service}

            """),
        new("traefik", "traefik", static (service, limit) => $$"""
            [http]
            routers.shop = { rule = "PathPrefix(`/`)", service = "shop" }
            services.shop.loadBalancer = { servers = [{ url = "http://{{service}}" }], serversTransport = "shop" }
            serversTransports.shop.forwardingTimeouts.responseHeaderTimeout = "{{limit}}s"
            """),
        new("caddy", "caddy", static (service, limit) => $$"""
            {
                admin off
            }
            http://127.0.0.1:8080 {
                bind 127.0.0.1
                reverse_proxy {{service}} {
                    transport http {
                        response_header_timeout {{limit}}s
                    }
                }
            }
            """),
        new("apache", "apache2", static (service, limit) => $"""
            LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
            LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
            LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
            LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
            ServerName localhost
            PidFile apache.pid
            ErrorLog error.log
            Listen 127.0.0.1:8080
            ProxyPass / http://{service}/
            ProxyTimeout {limit}
            """),
        new("varnish", "varnishd", static (service, limit) => $$"""
            vcl 4.1;
            backend shop { .host = "{{service}}"; .first_byte_timeout = {{limit}}s; }
            """),
    ];

    public Task<ReverseProxy> StartAsync(int servicePort, int limitSeconds) =>
        ReverseProxy.StartAsync(Program, Settings($"127.0.0.1:{servicePort}", limitSeconds));
}
