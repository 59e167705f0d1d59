using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Sessions.Secrets;

/// <summary>Fetches the values of secrets from their plugins, for all sessions of one leadership.</summary>
internal sealed class SecretFetcher(DispatchingContext context)
{
    public const int CallsPerPlugin = 32;

    /// <summary>Lower, so that a secret whose calls hang leaves capacity for the plugin's other secrets.</summary>
    public const int CallsPerSecret = 4;

    public static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(15));

    private readonly ConcurrentDictionary<string, SemaphoreSlim> _plugins = new(StringComparer.Ordinal);
    private readonly ConditionalWeakTable<Secret, SemaphoreSlim> _secrets = [];
    private readonly Randomness _jitter = new();

    /// <summary>A prepared task has its values, and its node keeps them.</summary>
    public static bool NeedsValues(ServiceTask task) =>
        task is { Status.State: >= TaskState.Assigned and < TaskState.Ready, Desired: <= TaskState.Complete };

    /// <summary>Retries until there is a value, or the task no longer needs one.</summary>
    /// <param name="report">receives each new error, and the value</param>
    public async Task RunAsync(TaskId task, Secret secret, Action<ProvidedSecret> report, CancellationToken ct)
    {
        var reported = "";
        for (var failures = 1; await AttemptAsync(task, secret, ct) is { } result; failures++)
        {
            if (!result.Data.IsEmpty || result.Error != reported)
                report(result);
            if (!result.Data.IsEmpty)
                return;
            reported = result.Error;
            await Task.Delay(Retry.Delay(failures, _jitter.Next()), context.Time, ct);
        }
    }

    private async Task<ProvidedSecret?> AttemptAsync(TaskId task, Secret secret, CancellationToken ct)
    {
        var secretLimit = _secrets.GetValue(secret, static _ => new(CallsPerSecret));
        var pluginLimit = _plugins.GetOrAdd(secret.Driver!.Name, static _ => new(CallsPerPlugin));
        using var secretPermit = await secretLimit.AcquireAsync(ct);
        using var pluginPermit = await pluginLimit.AcquireAsync(ct);
        var state = context.Store.Current;
        return state.Task(task) is { } current && NeedsValues(current)
            ? await CallAsync(state, current, secret, ct)
            : null;
    }

    private async Task<ProvidedSecret> CallAsync(
        StateSnapshot state, ServiceTask task, Secret secret, CancellationToken ct)
    {
        var result = new ProvidedSecret { TaskId = task.Id, Id = secret.Id };
        if (DriverSecrets.ProviderOf(state, secret.Driver!) is not { } plugin)
            return result with { Error = "the plugin is not enabled" };
        try
        {
            var response = await context.Plugins.CallAsync(plugin, SecretProviderCall.Of(state, task, secret), ct);
            return result with { Data = SecretProviderCall.ReadValue(response, out var problem), Error = problem };
        }
        catch (PluginUnavailableException e)
        {
            return result with { Error = e.PublicReason };
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            // The fetch is awaited only when the session ends, so the task would otherwise wait with no error shown.
            return result with { Error = $"internal error ({e.GetType().Name})" };
        }
    }
}
