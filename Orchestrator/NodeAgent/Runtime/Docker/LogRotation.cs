using Docker.DotNet.Models;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Caps an otherwise unbounded container log. Keeps <c>json-file</c>, whose files log shippers read.</summary>
internal sealed class LogRotation(EngineClient client, ClusterId cluster)
{
    private const string Driver = "json-file";
    private const string MaxSize = "max-size";
    private const string MaxFiles = "max-file";

    private readonly PlaceholderContainers _containers = new(client);
    private readonly KeyedLock _probing = new();
    private volatile string _engineDriver = "";

    /// <summary>Null until it is read, and after the engine may have restarted with other settings.</summary>
    private volatile LogConfig? _engineDefault;

    public void SetEngineInfo(SystemInfoResponse info) => _engineDriver = info.LoggingDriver ?? "";

    public void ClearCache() => _engineDefault = null;

    /// <exception cref="RuntimeException">with the status NotFound if the engine lacks the image</exception>
    public async Task ApplyAsync(CreateContainerParameters body, CancellationToken ct)
    {
        var requested = body.HostConfig!.LogConfig ?? new LogConfig();
        if (requested.Type is not (null or "" or Driver) || Has(requested, MaxSize))
            return;
        var engine = _engineDriver == Driver
            ? _engineDefault ?? await ReadDefaultAsync(body.Image!, ct)
            : new LogConfig { Type = _engineDriver };
        body.HostConfig.LogConfig = Limit(requested, engine);
    }

    /// <param name="engine">its options apply only to containers with the same driver</param>
    internal static LogConfig Limit(LogConfig requested, LogConfig engine)
    {
        var inherited = engine.Type == Driver ? engine : new LogConfig();
        var driver = string.IsNullOrEmpty(requested.Type) ? engine.Type : requested.Type;
        if (driver != Driver || Has(requested, MaxSize) || Has(inherited, MaxSize))
            return requested;
        var options = new Dictionary<string, string>(requested.Config ?? StringMap.Empty) { [MaxSize] = "10m" };
        if (!Has(requested, MaxFiles) && !Has(inherited, MaxFiles))
            options[MaxFiles] = "3";
        return new LogConfig { Type = Driver, Config = options };
    }

    private static bool Has(LogConfig config, string option) => config.Config?.ContainsKey(option) == true;

    /// <summary>The engine reveals its default log options only in a container that it has created.</summary>
    private async Task<LogConfig> ReadDefaultAsync(string image, CancellationToken ct)
    {
        var name = $"swarmnet-log-settings-{cluster}";
        using var probeLock = await _probing.EnterAsync(name, ct);
        if (_engineDefault is { } known)
            return known;
        await _containers.RemoveAsync(name, ct); // left by an interrupted attempt
        var id = await _containers.CreateAsync(name, image, PlaceholderPurposes.LogSettings, ct);
        var found = await client.FindContainerAsync(id, ct)
            ?? throw RuntimeException.Pending($"container {name} was removed outside of swarmnet");
        await _containers.RemoveAsync(id, ct);
        return _engineDefault = found.HostConfig?.LogConfig ?? new LogConfig();
    }
}
