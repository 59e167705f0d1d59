using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.Tests.Support.Gateway.Proxy;

namespace Orchestrator.Tests.Benchmarks.Gateway;

/// <summary>
/// A reverse proxy as a process on loopback. All have the same settings: routes by host, forwarding headers, keep-alive
/// to the backend, request metrics where they exist, no access log, and one P-256 certificate.
/// </summary>
internal sealed class BenchedProxy : IAsyncDisposable
{
    public const string Host = "site0.test";
    public const string LargePath = "/large";

    private static readonly ServedCertificate Certificate = ProxyRig.Certificate(Host);

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = ReservedPort.Next(3);
    private Process? _process;

    private BenchedProxy()
    {
        File.WriteAllText(Chain, Certificate.Chain);
        File.WriteAllText(Key, Certificate.PrivateKey);
    }

    public int HttpPort => _ports[0];

    public int HttpsPort => _ports[1];

    /// <summary>User and system time of the process and its workers.</summary>
    public TimeSpan Cpu => TimeSpan.FromSeconds(Pids.Sum(pid =>
        File.ReadAllText($"/proc/{pid}/stat").Split(") ")[^1].Split(' ')[11..13].Sum(ticks => Number(ticks) / 100)));

    /// <summary>The resident set, and its anonymous part, which omits the shared pages of programs and libraries.</summary>
    public (double Resident, double Anonymous) Megabytes => (MegabytesOf("VmRSS"), MegabytesOf("RssAnon"));

    private string Chain => _directory.Child("chain.pem");

    private string Key => _directory.Child("key.pem");

    private ImmutableArray<int> Pids => Programs.ChildrenOf(_process!.Id).Add(_process.Id);

    /// <summary>Responds with 1 KB, and with 1 MB at <see cref="LargePath"/>.</summary>
    public static Task<BenchedProxy> BackendAsync() => StartAsync(proxy =>
    {
        // The worker runs as another user.
        File.SetUnixFileMode(proxy._directory.Path, File.GetUnixFileMode(proxy._directory.Path) | UnixFileMode.OtherExecute);
        return proxy.Nginx(workers: 1, $$"""
            server { listen 127.0.0.1:{{proxy.HttpPort}}; location / { return 200 "{{new string('x', 1024)}}"; }
              location = {{LargePath}} { alias {{proxy.Write("large", new string('x', 1024 * 1024))}}; sendfile on; } }
            """);
    });

    public static Task<BenchedProxy> NginxAsync(int backend, int routes) => StartAsync(proxy => proxy.Nginx(
        Environment.ProcessorCount, $$"""
        upstream backend { server 127.0.0.1:{{backend}}; keepalive 128; keepalive_requests 100000000; }
        ssl_certificate {{proxy.Chain}}; ssl_certificate_key {{proxy.Key}}; ssl_protocols TLSv1.2 TLSv1.3;
        proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host;
        proxy_set_header X-Forwarded-For $remote_addr; proxy_set_header X-Forwarded-Proto $scheme;
        proxy_set_header X-Forwarded-Host $host; proxy_set_header X-Real-IP $remote_addr;
        proxy_max_temp_file_size 0; proxy_buffers 8 64k; proxy_buffer_size 64k;
        {{Each(routes, host => $$"""
            server { listen 127.0.0.1:{{proxy.HttpPort}}; listen 127.0.0.1:{{proxy.HttpsPort}} ssl http2; server_name {{host}};
              location / { proxy_pass http://backend; } }
            """)}}
        """));

    public static Task<BenchedProxy> CaddyAsync(int backend, int routes) => StartAsync(proxy => new(Programs.Find("caddy")!,
    [
        "run", "--adapter", "caddyfile", "--config", proxy.Write("Caddyfile", $$"""
            {
              admin off
              auto_https off
              default_bind 127.0.0.1
              servers {
                metrics
                protocols h1 h2
              }
            }
            (backend) {
              reverse_proxy 127.0.0.1:{{backend}} {
                transport http {
                  keepalive_idle_conns_per_host 128
                  compression off
                }
              }
            }
            {{Each(routes, host => $$"""
                http://{{host}}:{{proxy.HttpPort}} {
                  import backend
                }
                https://{{host}}:{{proxy.HttpsPort}} {
                  tls {{proxy.Chain}} {{proxy.Key}}
                  import backend
                }
                """)}}
            """),
    ]));

    public static Task<BenchedProxy> TraefikAsync(string program, int backend, int routes) => StartAsync(proxy => new(program,
    [
        $"--entrypoints.plain.address=127.0.0.1:{proxy.HttpPort}", $"--entrypoints.tls.address=127.0.0.1:{proxy.HttpsPort}",
        $"--entrypoints.traefik.address=127.0.0.1:{proxy._ports[2]}", "--metrics.prometheus", "--global.checknewversion=false",
        "--global.sendanonymoususage=false", "--serverstransport.maxidleconnsperhost=128",
        "--providers.file.filename=" + proxy.Write("routes.yml", $$"""
            tls: { certificates: [{ certFile: {{proxy.Chain}}, keyFile: {{proxy.Key}} }] }
            http:
              services: { backend: { loadBalancer: { servers: [{ url: "http://127.0.0.1:{{backend}}" }] } } }
              routers:
            {{Each(routes, host => $$"""
                    plain-{{host[..^5]}}: { entryPoints: [plain], rule: "Host(`{{host}}`)", service: backend }
                    tls-{{host[..^5]}}: { entryPoints: [tls], rule: "Host(`{{host}}`)", service: backend, tls: {} }
                """)}}
            """),
    ]));

    /// <summary>Each route is a service of its own.</summary>
    public static Task<BenchedProxy> SwarmnetAsync(
        int backend, int routes, bool logs = false, string? program = null) => StartAsync(proxy =>
    {
        File.WriteAllBytes(proxy._directory.Child(ProxyFiles.Config), RecordSerializer.Serialize(new ProxyConfig
        {
            Services =
            [
                .. Enumerable.Range(0, routes).Select(route => ProxyRig.Service($"site{route}", ProxyRig.TaskAt($"task{route}", backend))
                    .With(http => http with { LogsRequests = logs })),
            ],
            Certificates = [Certificate],
        }));
        var start = new ProcessStartInfo(program ?? Programs.Swarmnet,
        [
            "proxy", $"--directory={proxy._directory.Path}", $"--http=127.0.0.1:{proxy.HttpPort}",
            $"--https=127.0.0.1:{proxy.HttpsPort}", $"--access-log={proxy._directory.Child("access")}",
        ]);
        foreach (var (name, value) in ProxyLaunch.RuntimeSettings)
            start.Environment[name] = value;
        return start;
    });

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
            _process.Dispose();
        }
        _directory.Dispose();
    }

    private static async Task<BenchedProxy> StartAsync(Func<BenchedProxy, ProcessStartInfo> configure)
    {
        var proxy = new BenchedProxy();
        var start = configure(proxy);
        var log = proxy._directory.Child("log");
        foreach (var argument in new[] { start.FileName, "sh", $"exec \"$@\" >'{log}' 2>&1 </dev/null", "-c" })
            start.ArgumentList.Insert(0, argument);
        start.FileName = "/bin/sh";
        start.Environment["XDG_CONFIG_HOME"] = start.Environment["XDG_DATA_HOME"] = proxy._directory.Path;
        proxy._process = Process.Start(start)!;
        try
        {
            using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { Host = Host } };
            await Eventually.Get("a response", () => proxy._process.HasExited
                ? throw new AssertionException(File.ReadAllText(log))
                : client.GetStringAsync($"http://127.0.0.1:{proxy.HttpPort}/"), body => body.Length == 1024);
            return proxy;
        }
        catch
        {
            await proxy.DisposeAsync();
            throw;
        }
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string Each(int routes, Func<string, string> text) =>
        string.Join('\n', Enumerable.Range(0, routes).Select(route => text($"site{route}.test")));

    private double MegabytesOf(string field) => Pids.Sum(pid => Number(File.ReadLines($"/proc/{pid}/status")
        .Single(line => line.StartsWith($"{field}:", StringComparison.Ordinal))[(field.Length + 1)..^2])) * 1024 / 1e6;

    private string Write(string name, string text)
    {
        File.WriteAllText(_directory.Child(name), text);
        return _directory.Child(name);
    }

    private ProcessStartInfo Nginx(int workers, string servers) => new(Programs.Find("nginx") ?? "/usr/sbin/nginx",
    [
        "-e", "stderr", "-p", _directory.Path, "-c", Write("nginx.conf", $$"""
            daemon off; pid nginx.pid; worker_processes {{workers}};
            events { worker_connections 4096; }
            http {
              access_log off; keepalive_requests 100000000;
              {{string.Concat("client_body proxy fastcgi uwsgi scgi".Split(' ').Select(kind => $"{kind}_temp_path {kind}; "))}}
              {{servers}}
            }
            """),
    ]);
}
