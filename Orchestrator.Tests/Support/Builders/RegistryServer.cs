using System.Collections.Concurrent;
using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Images;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Support.Builders;

public enum RegistryAuthMode
{
    Open,
    Basic,

    /// <summary>A bearer token for one repository, issued in exchange for the password.</summary>
    Token,
}

/// <summary>A registry without TLS, with optional login, on loopback or in a lab. Engines can pull from it.</summary>
internal sealed class RegistryServer : IAsyncDisposable
{
    public const string User = "ann";
    public const string Password = "pass:word";

    private const string ImageType = "application/vnd.docker.distribution.manifest.v2+json";
    private const string ListType = "application/vnd.oci.image.index.v1+json";

    private readonly WebApplication _app;
    private readonly RegistryAuthMode _authMode;
    private readonly ConcurrentDictionary<string, (string Type, byte[] Body)> _content = new();

    private RegistryServer(RegistryAuthMode authMode, Action<IWebHostBuilder> listen)
    {
        _authMode = authMode;
        var builder = TestServer.CreateBuilder();
        listen(builder.WebHost);
        _app = builder.Build();
        _app.Run(AnswerAsync);
    }

    /// <summary><c>ip:port</c>, the first part of its images' names.</summary>
    public string Host => new Uri(_app.Urls.Single()).Authority;

    /// <summary>Requested paths with their authorization scheme: <c>/v2/app/manifests/1 Bearer</c>.</summary>
    public ConcurrentQueue<string> Asked { get; } = new();

    /// <summary>If set, handles every request instead of the registry.</summary>
    public Func<HttpContext, Task>? Instead { get; set; }

    /// <summary>Downloads of layers stop after their first bytes.</summary>
    public bool StallsLayers { get; set; }

    public RegistryCredentials Credentials => new() { User = User, Password = Password, Server = Host };

    public static async Task<RegistryServer> StartAsync(RegistryAuthMode authMode = RegistryAuthMode.Open)
    {
        var server = new RegistryServer(authMode, web => web.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0)));
        await server._app.StartAsync();
        return server;
    }

    /// <summary>Starts the registry on the lab's router, where the hosts can reach it.</summary>
    public static async Task<RegistryServer> StartAsync(Lab lab, RegistryAuthMode authMode)
    {
        var server = new RegistryServer(authMode, web => web
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Parse(lab.RouterAddress), 0))
            .UseSockets(sockets => sockets.CreateBoundListenSocket = endpoint =>
            {
                var socket = lab.Router.Tcp();
                socket.Bind(endpoint);
                return socket;
            }));
        await server._app.StartAsync();
        return server;
    }

    /// <summary>A client that reaches nothing but this host.</summary>
    public static RegistryClient Client(TimeProvider? time = null) =>
        new(() => new ThisHostOnly(), new InsecureRegistries(), time ?? TimeProvider.System);

    /// <summary>Pushes an image or a multi-platform index. The tag's old image stays available by digest.</summary>
    /// <param name="platforms"><c>linux/arm/v7</c></param>
    /// <returns>the digest</returns>
    public string Push(string repository, string tag, params string[] platforms) =>
        Push(repository, tag, [("x", [1])], platforms);

    /// <param name="files">programs that the images hold</param>
    public string Push(string repository, string tag, (string Name, byte[] Content)[] files, params string[] platforms)
    {
        var tar = Tar(files);
        var layer = Put($"{repository}/blobs/", "application/octet-stream", Compress(tar));
        var images = platforms.Select(platform => Image(repository, platform, Digest(tar), layer)).ToArray();
        var entries = images.Zip(platforms, (image, platform) =>
            $$"""{"mediaType":"{{ImageType}}","digest":"{{image.Digest}}","size":{{image.Size}},"platform":{ {{Parts(platform)}} } }""");
        var (digest, _) = images is [var only]
            ? only
            : Put($"{repository}/manifests/", ListType, Encoding.UTF8.GetBytes(
                $$"""{"schemaVersion":2,"manifests":[{{string.Join(',', entries)}}]}"""));
        Retag(repository, tag, digest);
        return digest;
    }

    public void Retag(string repository, string tag, string digest) =>
        _content[$"{repository}/manifests/{tag}"] = _content[$"{repository}/manifests/{digest}"];

    /// <summary>The creation time of the images that are pushed next.</summary>
    public string Created { get; set; } = "2001-01-01T00:00:00Z";

    /// <summary>JSON members, each after a comma, for the configuration of the images that are pushed next.</summary>
    public string MoreConfig { get; set; } = "";

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private (string Digest, int Size) Image(string repository, string platform, string files, (string Digest, int Size) layer)
    {
        var config = Put($"{repository}/blobs/", "application/octet-stream", Encoding.UTF8.GetBytes(
            $$$"""{ {{{Parts(platform)}}},"created":"{{{Created}}}","config":{"Cmd":["/x"]{{{MoreConfig}}} },"rootfs":{"type":"layers","diff_ids":["{{{files}}}"]}}"""));
        return Put($"{repository}/manifests/", ImageType, Encoding.UTF8.GetBytes($$"""
            {"schemaVersion":2,"mediaType":"{{ImageType}}",
             "config":{"mediaType":"application/vnd.docker.container.image.v1+json","size":{{config.Size}},"digest":"{{config.Digest}}"},
             "layers":[{"mediaType":"application/vnd.docker.image.rootfs.diff.tar.gzip","size":{{layer.Size}},"digest":"{{layer.Digest}}"}]}
            """));
    }

    private static string Parts(string platform) => string.Join(',', platform.Split('/')
        .Zip(["os", "architecture", "variant"], (value, name) => $"\"{name}\":\"{value}\""));

    private (string Digest, int Size) Put(string folder, string type, byte[] body)
    {
        var digest = Digest(body);
        _content[folder + digest] = (type, body);
        return (digest, body.Length);
    }

    private async Task AnswerAsync(HttpContext http)
    {
        var auth = http.Request.Headers.Authorization.ToString();
        var path = http.Request.Path.Value!;
        if (!HttpMethods.IsHead(http.Request.Method))
            Asked.Enqueue($"{path} {auth.Split(' ')[0]}".TrimEnd());
        if (Instead is not null)
            await Instead(http);
        else if (path == "/token")
            await IssueTokenAsync(http, auth);
        else if (MayRead(http, auth, path) && path != "/v2/")
            await ServeContentAsync(http, path);
    }

    private static string Basic => "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{Password}"));

    private static async Task IssueTokenAsync(HttpContext http, string auth)
    {
        http.Response.StatusCode = auth == Basic ? 200 : 401;
        if (auth == Basic)
            await http.Response.WriteAsync($$"""{"token":"{{TokenFor(http.Request.Query["scope"])}}"}""");
    }

    /// <summary>If the request is unauthorized, responds with 401 and a challenge and returns false.</summary>
    private bool MayRead(HttpContext http, string auth, string path)
    {
        var repository = path.Length > 4 ? path[4..].Split("/manifests/")[0].Split("/blobs/")[0] : "";
        var scope = repository.Length == 0 ? null : $"repository:{repository}:pull,push";
        var (expected, challenge) = _authMode switch
        {
            RegistryAuthMode.Open => (auth, ""),
            RegistryAuthMode.Basic => (Basic, "Basic realm=\"here\""),
            _ => ($"Bearer {TokenFor(scope)}", $"Bearer realm=\"http://{Host}/token\",service=\"here, too\""
                + (scope is null ? "" : $",scope=\"{scope}\"")),
        };
        http.Response.Headers["Docker-Distribution-Api-Version"] = "registry/2.0";
        if (auth == expected)
            return true;
        http.Response.StatusCode = 401;
        http.Response.Headers.WWWAuthenticate = challenge;
        return false;
    }

    private async Task ServeContentAsync(HttpContext http, string path)
    {
        if (!_content.TryGetValue(path[4..], out var found))
        {
            http.Response.StatusCode = 404;
            await http.Response.WriteAsync("""{"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}""");
            return;
        }
        http.Response.ContentType = found.Type;
        http.Response.ContentLength = found.Body.Length;
        http.Response.Headers["Docker-Content-Digest"] = Digest(found.Body);
        if (StallsLayers && found.Body is [0x1f, 0x8b, ..])
        {
            await http.Response.Body.WriteAsync(found.Body.AsMemory(0, found.Body.Length / 2));
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, http.RequestAborted);
        }
        if (!HttpMethods.IsHead(http.Request.Method))
            await http.Response.Body.WriteAsync(found.Body);
    }

    private static byte[] Tar((string Name, byte[] Content)[] files)
    {
        using var bytes = new MemoryStream();
        using (var tar = new TarWriter(bytes, leaveOpen: true))
            foreach (var (name, content) in files)
                tar.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, name)
                {
                    DataStream = new MemoryStream(content), ModificationTime = DateTimeOffset.UnixEpoch,
                    Mode = UnixFileMode.UserRead | UnixFileMode.UserExecute,
                });
        return bytes.ToArray();
    }

    private static byte[] Compress(byte[] content)
    {
        using var bytes = new MemoryStream();
        using (var gzip = new GZipStream(bytes, CompressionLevel.Fastest))
            gzip.Write(content);
        return bytes.ToArray();
    }

    private static string Digest(byte[] content) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(content));

    private static string TokenFor(string? scope) => Digest(Encoding.UTF8.GetBytes($"token {scope}"))[7..];

    private sealed class ThisHostOnly() : DelegatingHandler(RegistryClient.CreateHandler(new InsecureRegistries()))
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            request.RequestUri!.IsLoopback
                ? base.SendAsync(request, cancellationToken)
                : throw new HttpRequestException($"a test asks {request.RequestUri.Host}");
    }
}
