using System.Runtime.CompilerServices;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Plugins;

/// <summary>For a context outside of the daemon: every plugin is unavailable.</summary>
public sealed class NoPlugins : IPlugins
{
    private const string Reason = "this process runs no plugins";

    public static NoPlugins Instance { get; } = new();

    public async IAsyncEnumerable<ImmutableArray<PluginRecord>> WatchAsync(
        [EnumeratorCancellation] CancellationToken ct)
    {
        yield return [];
        await new TaskCompletionSource().Task.WaitAsync(ct);
    }

    public Task<PluginResponse> CallAsync(PluginRecord plugin, PluginCall request, CancellationToken ct) =>
        Task.FromException<PluginResponse>(new PluginUnavailableException(plugin.Name, Reason));

    public ILocalPlugin StartLocal(string name, ExtensionPoints point, IReadOnlyDictionary<string, string> settings) =>
        throw new PluginUnavailableException(name, Reason);
}
