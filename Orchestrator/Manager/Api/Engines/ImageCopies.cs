using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Audit;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>One engine's copy of an image.</summary>
internal sealed record EngineImage(NodeEngine Engine, JsonNode Image)
{
    /// <summary>The config fields that are compared. Engines of different versions add others.</summary>
    private static readonly string[] ComparedFields =
    [
        "Cmd", "Entrypoint", "Env", "ExposedPorts", "Healthcheck", "Labels", "StopSignal", "User", "Volumes",
        "WorkingDir",
    ];

    public bool IsOnManager => Engine.Node?.Spec.Role == NodeRole.Manager;

    /// <summary>When the image was built or last tagged.</summary>
    public long BuiltOrTaggedTicks =>
        Math.Max(TicksOf(Image.Text("Created")), TicksOf(Image.Field("Metadata").Text("LastTagTime")));

    private bool UsesContainerd => Image.Field("GraphDriver").Field("Data").Members().Length == 0;

    /// <summary>Also compares config and layers: the containerd and classic stores assign different IDs.</summary>
    public bool HasContentOf(EngineImage other) => Image.Text("Id") == other.Image.Text("Id")
        || ((UsesContainerd || other.UsesContainerd) && Content().SequenceEqual(other.Content()));

    /// <summary>Uses the build time on a containerd worker, where copying an image resets its tag time.</summary>
    public bool IsNewerThan(EngineImage other) =>
        (UsesContainerd && !IsOnManager ? TicksOf(Image.Text("Created")) : BuiltOrTaggedTicks)
        > other.BuiltOrTaggedTicks;

    private IEnumerable<string> Content() => ComparedFields
        .Select(name => Image.Field("Config").Field(name)?.ToJsonString())
        .Select(json => json is null or "\"\"" or "[]" or "{}" ? "" : json)
        .Concat(Image.Field("RootFS").Texts("Layers"));

    private static long TicksOf(string time) =>
        DateTimeOffset.TryParse(time, CultureInfo.InvariantCulture, out var parsed) ? parsed.UtcTicks : 0;
}

/// <summary>Copies images between engines. If a tag differs between nodes, the newest on a manager wins.</summary>
/// <remarks>Images are never copied from a worker, which could otherwise run its code on any node.</remarks>
internal static class ImageCopies
{
    private const string LoadedId = "Loaded image ID: ";

    public static string PathOf(string name) =>
        "/images/" + string.Join('/', name.Split('/').Select(Uri.EscapeDataString));

    public static Task<JsonNode?> InspectAsync(
        NodeEngine engine, string name, CancellationToken ct, int version = ApiVersions.Newest) =>
        engine.FindAsync($"{PathOf(name)}/json", ct, version);

    /// <returns>null when no engine has the image</returns>
    public static EngineImage? Newest(IEnumerable<(NodeEngine Engine, JsonNode? Image)> copies) => copies
        .Where(copy => copy.Image is not null).Select(copy => new EngineImage(copy.Engine, copy.Image!))
        .MaxBy(copy => (copy.IsOnManager, copy.BuiltOrTaggedTicks));

    /// <summary>Provides the image on the target, if possible without a registry or its credentials.</summary>
    /// <param name="present">the target's image of that name</param>
    /// <returns>the name of the image on the target, which differs only if it is an ID</returns>
    public static async Task<string> EnsureImageAsync(
        string name, EngineImage source, NodeEngine target, JsonNode? present, CancellationToken ct)
    {
        var existing = present is null ? null : new EngineImage(target, present);
        if (existing is not null && (existing.HasContentOf(source) || existing.IsNewerThan(source)))
            return name;
        // Copy only from a trusted source. An export would lack the digest, and has only the platform of its source.
        if (source.IsOnManager && !name.Contains('@')
            && source.Engine.Node!.Description.Platform == target.Node!.Description.Platform)
            return await CopyAsync(name, source, target, ct);
        if (present is null)
            await PullAsync(name, target, ct);
        return name;
    }

    /// <summary>Streams the source's export into the target's load.</summary>
    private static async Task<string> CopyAsync(
        string name, EngineImage source, NodeEngine target, CancellationToken ct)
    {
        var id = source.Image.Text("Id");
        // As in the engine, a tag takes precedence over an ID prefix.
        var isId = !source.Image.Texts("RepoTags").Contains(Tagged(name))
            && (id.StartsWith(name, StringComparison.Ordinal)
                || id.StartsWith($"sha256:{name}", StringComparison.Ordinal));
        // The export of a bare repository name would hold all of its tags.
        var exported = isId ? name : Tagged(name);
        using var export = await source.Engine.CreateRequestAsync(
            HttpMethod.Get, $"{PathOf(exported)}/get", ApiVersions.Newest, ct);
        using var archive = await source.Engine.SendAsync(export, ct);
        await NodeEngine.RequireSuccessAsync(archive, ct);
        using var load = await target.CreateRequestAsync(
            HttpMethod.Post, "/images/load?quiet=1", ApiVersions.Newest, ct);
        load.Content = new EngineProxy.StreamedBody(await archive.Content.ReadAsStreamAsync(ct));
        var loaded = name;
        if (await SendAndReadErrorAsync(target, load, ct, RecordId) is { } error)
            throw ApiException.Unavailable(
                $"cannot copy image {name} from {source.Engine.Name} to {target.Name}: {error}");
        return loaded;

        void RecordId(string line)
        {
            if (isId && line.StartsWith(LoadedId, StringComparison.Ordinal))
                loaded = line[LoadedId.Length..].Trim();
        }
    }

    /// <summary>Forwards <c>docker load</c>, then retags the images: the classic store records no load time.</summary>
    public static async Task LoadAsync(HttpContext http, NodeEngine engine)
    {
        await engine.ForwardAsync(http);
        foreach (var name in http.Features.Get<EngineProgress>()?.Loaded ?? [])
        {
            if (!ImageName.TryParse(name, out var image) || image.Tag.Length == 0)
                continue;
            var path = $"{PathOf(name)}/tag?repo={Uri.EscapeDataString(image.Name)}&tag={image.Tag}";
            using var tag = await engine.CreateRequestAsync(
                HttpMethod.Post, path, ApiVersions.Newest, http.RequestAborted);
            await SendAndReadErrorAsync(engine, tag, http.RequestAborted); // the load has succeeded in any case
        }
    }

    /// <summary>Sends a request whose response is a stream of progress messages, and waits for its end.</summary>
    /// <returns>null when it succeeded</returns>
    public static async Task<string?> SendAndReadErrorAsync(
        NodeEngine engine, HttpRequestMessage request, CancellationToken ct, Action<string>? output = null)
    {
        try
        {
            using var response = await engine.SendAsync(request, ct);
            await NodeEngine.RequireSuccessAsync(response, ct);
            await foreach (var message in JsonSerializer.DeserializeAsyncEnumerable(
                await response.Content.ReadAsStreamAsync(ct), JsonTreeContext.Default.JsonNode, true, ct))
            {
                if (message.Field("errorDetail").Text("message") is { Length: > 0 } error)
                    return error;
                output?.Invoke(message.Text("stream"));
            }
            return null;
        }
        catch (Exception e) when (e is ApiException or IOException or HttpRequestException or JsonException)
        {
            return e.Message;
        }
    }

    private static string Tagged(string name) =>
        name.Contains('@') || name.LastIndexOf(':') > name.LastIndexOf('/') ? name : $"{name}:latest";

    /// <exception cref="ApiException">a 404, after which the client pulls with its credentials</exception>
    private static async Task PullAsync(string name, NodeEngine engine, CancellationToken ct)
    {
        using var pull = await engine.CreateRequestAsync(
            HttpMethod.Post, $"/images/create?fromImage={Uri.EscapeDataString(Tagged(name))}", ApiVersions.Newest, ct);
        if (await SendAndReadErrorAsync(engine, pull, ct) is { } error)
            throw ApiException.Missing($"No such image: {name} ({engine.Name}: {error})");
    }
}
