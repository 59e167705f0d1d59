using Orchestrator.Core.Model;

namespace Orchestrator.Core.Plugins;

public interface IPlugins
{
    /// <summary>Yields this node's enabled plugins by name, now and after each change. Manager code with a state
    /// snapshot uses <c>StateSnapshot.PluginsFor</c> instead.</summary>
    IAsyncEnumerable<ImmutableArray<PluginRecord>> WatchAsync(CancellationToken ct);

    /// <summary>Calls a process whose settings are at least as new as the record's. Waits for a starting plugin, but
    /// fails at once for one that is missing or awaits its restart. Never retries.</summary>
    /// <returns>a response of any status below 500</returns>
    /// <exception cref="PluginUnavailableException">no such response arrived within the limits</exception>
    Task<PluginResponse> CallAsync(PluginRecord plugin, PluginCall request, CancellationToken ct);

    /// <summary>Runs a separate supervised process from local settings, with or without a cluster.</summary>
    /// <exception cref="PluginUnavailableException">not installed, no such extension point, or bad settings</exception>
    ILocalPlugin StartLocal(string name, ExtensionPoints point, IReadOnlyDictionary<string, string> settings);
}

public interface ILocalPlugin : IAsyncDisposable
{
    Task<PluginResponse> CallAsync(PluginCall request, CancellationToken ct);
}

/// <summary>A POST request.</summary>
/// <param name="Route">such as <c>/v1/admission/review</c></param>
/// <param name="Body">JSON in UTF-8</param>
public sealed record PluginCall(string Route, ReadOnlyMemory<byte> Body)
{
    /// <summary>Null for the plugin's <see cref="PluginRecord.Timeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }

    public int MaxResponseBytes { get; init; } = 1024 * 1024;
}

public sealed record PluginResponse(int Status, ReadOnlyMemory<byte> Body)
{
    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>On failure: the body's <c>message</c>, else the status. One line without secret settings.</summary>
    public string Error { get; init; } = "";
}

/// <summary>The message names the plugin and the cause, and holds no secret setting.</summary>
public sealed class PluginUnavailableException(string plugin, string reason, string? publicReason = null)
    : Exception($"plugin {plugin} is unavailable: {reason}")
{
    /// <summary>May quote the host's paths and the plugin's output, which can hold any namespace's data.</summary>
    public string Reason => reason;

    /// <summary>For users who may not read plugins, and for a task's status.</summary>
    public string PublicReason => publicReason ?? reason;
}
