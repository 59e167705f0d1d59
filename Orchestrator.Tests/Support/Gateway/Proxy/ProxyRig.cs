using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

namespace Orchestrator.Tests.Support.Gateway.Proxy;

/// <summary>A proxy and its tasks in this process, on loopback. Its clock stands still until a test advances it.</summary>
internal sealed class ProxyRig : IAsyncDisposable
{
    public const string Host = "shop.test";

    private readonly List<IAsyncDisposable> _owned = [];
    private readonly Dictionary<ListenerKind, int> _ports = [];

    private ProxyRig(ProxyLimits limits)
    {
        ImmutableArray<(ListenerKind Kind, Socket Socket)> listeners =
        [
            .. Enum.GetValues<ListenerKind>().Select(
                kind => (kind, ProxySockets.Bind(new ProxyListener(kind, new IPEndPoint(IPAddress.Loopback, 0))))),
        ];
        foreach (var (kind, socket) in listeners)
            _ports[kind] = ((IPEndPoint)socket.LocalEndPoint!).Port;
        Server = new ProxyServer(listeners, new ProxyState("test", Time), limits, Time);
        Client = NewClient();
    }

    public FakeTimeProvider Time { get; } = new();

    public ProxyServer Server { get; }

    /// <summary>Connects to the gateway for every name, and to the mesh for the name <c>mesh</c>.</summary>
    public HttpClient Client { get; }

    /// <summary>The subject of each certificate that the client was presented.</summary>
    public ConcurrentQueue<string> Presented { get; } = new();

    public ProxyReport Report => Server.Respond(new ProxyRequest { WantsTraffic = true });

    public static HttpPolicy Policy { get; } = new()
    {
        Timeout = TimeSpan.FromMinutes(1), Retries = 2, EjectAfter = 5, EjectFor = TimeSpan.FromSeconds(30),
    };

    public static async Task<ProxyRig> StartAsync(ProxyLimits? limits = null, AccessLogWriter? log = null)
    {
        var rig = new ProxyRig(limits ?? new ProxyLimits());
        await rig.Server.StartAsync(log);
        return rig;
    }

    public static ProxyService Service(string name, params IEnumerable<ProxyTask> tasks) => new()
    {
        Id = new ServiceId($"{name}-id"),
        Name = name,
        Tasks = [.. tasks],
        Http = new HttpService { Routes = [new HttpRoute { Host = $"{name}.test" }], Policy = Policy },
    };

    public static ProxyTask TaskAt(string name, int port, string address = "127.0.0.1") =>
        new() { Id = new TaskId(name), Name = name, Address = address, HttpPort = port, Revision = 1 };

    public static ServedCertificate Certificate(string host, string? subject = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = new CertificateRequest($"CN={subject ?? host}", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(now.AddHours(-1), now.AddDays(1));
        return new ServedCertificate
        {
            Host = host, Chain = certificate.ExportCertificatePem(), PrivateKey = key.ExportPkcs8PrivateKeyPem(),
        };
    }

    public int PortOf(ListenerKind kind) => _ports[kind];

    public void Apply(params ImmutableArray<ProxyService> services) => Apply(new ProxyConfig { Services = services });

    public void Apply(ProxyConfig config) => Server.Respond(new ProxyRequest { Config = config });

    /// <param name="respond">by default, the task responds with its name</param>
    public async Task<TestTask> TaskAsync(
        string name, RequestDelegate? respond = null, HttpProtocols protocol = HttpProtocols.Http1, IPEndPoint? at = null)
    {
        var task = await TestTask.StartAsync(name, respond, protocol, at ?? new IPEndPoint(IPAddress.Loopback, 0));
        _owned.Add(task);
        return task;
    }

    /// <summary>One task behind <see cref="Host"/>.</summary>
    public async Task<TestTask> ServeAsync(RequestDelegate? respond = null, Func<HttpService, HttpService>? change = null)
    {
        var task = await TaskAsync("shop.1", respond);
        Apply(Service("shop", task.Spec).With(change ?? (http => http)));
        return task;
    }

    /// <summary>A task behind <see cref="Host"/> whose bytes the test reads and writes.</summary>
    public TcpListener ServeRaw()
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Apply(Service("shop", TaskAt("shop.1", ((IPEndPoint)listener.LocalEndpoint).Port)));
        return listener;
    }

    /// <summary>Without NAT, the mesh listener's own address is the original destination.</summary>
    public ProxyService InMesh(ProxyService service) =>
        service.With(http => http with { MeshPorts = [_ports[ListenerKind.Mesh]] }) with { VirtualAddresses = ["127.0.0.1"] };

    public HttpClient NewClient()
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = Record },
            ConnectCallback = async (context, _) => await ConnectAsync(context.DnsEndPoint switch
            {
                { Host: "mesh" } => ListenerKind.Mesh,
                { Port: 443 } => ListenerKind.Https,
                _ => ListenerKind.Http,
            }),
        };
        return new HttpClient(handler) { BaseAddress = new Uri($"http://{Host}"), Timeout = Eventually.Patience };

        bool Record(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            Presented.Enqueue(certificate!.Subject);
            return certificate.Subject.Length > 0;
        }
    }

    public async Task<NetworkStream> ConnectAsync(ListenerKind kind = ListenerKind.Http, string from = "127.0.0.1")
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
        await socket.ConnectAsync(IPAddress.Loopback, _ports[kind]);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Sends bytes as they are, and returns all that arrives until the proxy closes the connection.</summary>
    public async Task<string> RawAsync(string request, ListenerKind kind = ListenerKind.Http, string from = "127.0.0.1")
    {
        await using var stream = await ConnectAsync(kind, from);
        await stream.WriteAsync(Encoding.Latin1.GetBytes(request));
        return await ReadToEndAsync(stream);
    }

    /// <param name="headers">each with its line break</param>
    public Task<string> RawGetAsync(string target, string headers = "", string host = Host, string from = "127.0.0.1") =>
        RawAsync($"GET {target} HTTP/1.1\r\nHost: {host}\r\n{headers}Connection: close\r\n\r\n", from: from);

    public static async Task<string> ReadToEndAsync(Stream stream)
    {
        using var received = new MemoryStream();
        try
        {
            await stream.CopyToAsync(received).WaitAsync(Eventually.Patience);
        }
        catch (IOException)
        {
            // A reset also ends it.
        }
        return Encoding.Latin1.GetString(received.ToArray());
    }

    /// <returns>the status, then the body</returns>
    public async Task<string> SendAsync(string url = "/", string method = "GET", string? body = null, params string[] headers)
    {
        using var response = await ResponseAsync(url, method, body, headers);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}".TrimEnd();
    }

    public async Task<HttpResponseMessage> ResponseAsync(
        string url = "/", string method = "GET", string? body = null, params string[] headers)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), url)
        {
            Content = body is null ? null : new StringContent(body),
        };
        foreach (var header in headers.Select(header => header.Split(": ", 2)))
            request.Headers.TryAddWithoutValidation(header[0], header[1]);
        return await Client.SendAsync(request);
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        Apply();
        await Server.DisposeAsync();
        foreach (var owned in _owned)
            await owned.DisposeAsync();
    }
}

internal sealed record ReceivedRequest(string Method, string Target, string Protocol, Dictionary<string, string> Headers);

internal sealed class TestTask : IAsyncDisposable
{
    private WebApplication _application = null!;
    private int _connections;

    public ProxyTask Spec { get; private set; } = null!;

    public RequestDelegate? Respond { get; set; }

    public ConcurrentQueue<ReceivedRequest> Requests { get; } = new();

    public Dictionary<string, string> Headers => Requests.Last().Headers;

    public int Connections => Volatile.Read(ref _connections);

    public static async Task<TestTask> StartAsync(
        string name, RequestDelegate? respond, HttpProtocols protocol, IPEndPoint address)
    {
        var task = new TestTask { Respond = respond };
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseShutdownTimeout(TimeSpan.Zero).ConfigureKestrel(kestrel =>
        {
            kestrel.RequestHeaderEncodingSelector = kestrel.ResponseHeaderEncodingSelector = _ => Encoding.Latin1;
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MaxRequestLineSize = kestrel.Limits.MaxRequestHeadersTotalSize = 200_000;
            kestrel.Listen(address, listen =>
            {
                listen.Protocols = protocol;
                listen.Use(next => async connection =>
                {
                    Interlocked.Increment(ref task._connections);
                    await next(connection);
                    Interlocked.Decrement(ref task._connections);
                });
            });
        });
        task._application = builder.Build();
        task._application.UseWebSockets();
        task._application.Run(http =>
        {
            task.Requests.Enqueue(new ReceivedRequest(
                http.Request.Method, http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, http.Request.Protocol,
                http.Request.Headers.ToDictionary(pair => pair.Key, pair => $"{pair.Value}", StringComparer.OrdinalIgnoreCase)));
            return task.Respond?.Invoke(http) ?? http.Response.WriteAsync(name);
        });
        await task._application.StartAsync();
        task.Spec = ProxyRig.TaskAt(name, new Uri(task._application.Urls.First()).Port, $"{address.Address}");
        return task;
    }

    public static Task Fail(HttpContext http)
    {
        http.Response.StatusCode = 500;
        return http.Response.WriteAsync("broken");
    }

    public static async Task HangAsync(HttpContext http) =>
        await new TaskCompletionSource().Task.WaitAsync(http.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task ReceivedAsync(int count) => Eventually.True($"{count} requests at {Spec.Name}", () => Requests.Count >= count);

    public ValueTask DisposeAsync() => _application.DisposeAsync();
}

internal static class ProxyServices
{
    public static ProxyService With(this ProxyService service, Func<HttpService, HttpService> change) =>
        service with { Http = change(service.Http) };

    public static ProxyService With(this ProxyService service, HttpPolicy policy) =>
        service.With(http => http with { Policy = policy });

    public static ProxyService With(this ProxyService service, GatewayPolicy policy) =>
        service.With(http => http with { Gateway = policy });

    public static ProxyService At(this ProxyService service, string host, string path = "") =>
        service.With(http => http with { Routes = [new HttpRoute { Host = host, Path = path }] });
}
