using System.CommandLine;
using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Client.Upgrades;

/// <summary>Refuses a command's changes while the cluster waits for an upgrade, because older managers would silently
/// ignore settings that they do not know. All API clients of a command share one gate.</summary>
/// <param name="isOpen">the command is never refused</param>
internal sealed class WriteGate(bool isOpen)
{
    private const string DryRun = "--dry-run";
    private const string ServerPrefix = "swarmnet/";

    private readonly Lock _lock = new();
    private Task<bool>? _check;

    /// <summary>From the last response; empty before the first, or if a proxy has replaced the header.</summary>
    private volatile string _version = "";

    public static WriteGate For(CliCommand command, Invocation cli) =>
        new(isOpen: IsDryRun(command, cli) || Rescues(command, cli));

    /// <summary>Notes the daemon's version, which the <c>Server</c> header of each response names.</summary>
    public void Observe(HttpResponseMessage response) => _version =
        response.Headers.NonValidated.TryGetValues("Server", out var values)
        && values.ToString() is var server && server.StartsWith(ServerPrefix, StringComparison.Ordinal)
            ? server[ServerPrefix.Length..].Split(' ')[0]
            : "";

    /// <summary>An outdated daemon lacks newer routes, which must not be mistaken for missing objects.</summary>
    public CliException Explain(CliException error) =>
        DockerMessages.IsUnknownRoute(error) && UpgradeGate.IsOutdated(_version)
            ? UpgradeErrors.OutdatedDaemon(_version, error.Where)
            : error;

    /// <summary>The requests that read, take a backup, sign in, or rescue a host, although they are not GET requests.
    /// Older managers lack the routes of a desired stack, so those need no check either.</summary>
    /// <param name="path">without the namespace</param>
    public static bool IsExempt(string path) => path.Split('?')[0].Split('/') is ["", "auth"]
        or ["", "swarm", "join" or "leave" or "unlock"]
        or ["", "swarmnet", "v1", "backup" or "restore" or "rotate-key" or "log-level" or "explain" or "page", ..]
        or ["", "swarmnet", "v1", "stacks", _, "plan" or "deploy"]
        or ["", "swarmnet", "v1", "cluster-backup", "runs" or "snapshots" or "cancel"]
        or ["", "swarmnet", "v1", "volume-backups", _, "runs" or "snapshots" or "cancel"];

    /// <exception cref="CliException">the managers must be upgraded first</exception>
    public Task RequireWritableAsync(ApiClient api, ApiAddress address, CancellationToken ct)
    {
        if (isOpen)
            return Task.CompletedTask;
        lock (_lock)
        {
            if (_check is null || IsInconclusive(_check))
                _check = CheckAsync(api, $"at {address}", ct);
            return _check;
        }
    }

    /// <summary>A retried request must not pass only because the daemon was restarting during the check.</summary>
    private static bool IsInconclusive(Task<bool> check) => check.IsCompletedSuccessfully
        ? !check.Result
        : check.IsCompleted && check.Exception?.InnerException is not CliException { Code: ErrorCodes.UpgradeRequired };

    /// <returns>false if the daemon has no cluster state, as on a worker or a manager that is starting</returns>
    private async Task<bool> CheckAsync(ApiClient api, string where, CancellationToken ct)
    {
        var format = IsDecidedByVersion(where) ? null : await ReadFormatAsync(api, ct);
        if (IsDecidedByVersion(where)) // the request above may have been the first
            return true;
        if (IsLow(format))
        {
            // A manager that has just started may not have applied its log yet. Reading the nodes waits for that, and
            // so does the authentication of a user who may not read them.
            await OptionalCall.TryAsync(() => api.ListNodesAsync(null, ct), e => e.Status == 403);
            format = await ReadFormatAsync(api, ct);
        }
        return IsLow(format) ? throw UpgradeErrors.OutdatedCluster(where) : format != 0;

        static bool IsLow(int? format) => format is > 0 and < UpgradeGate.OldestWritableFormat;
    }

    /// <summary>A manager of this release refuses changes itself until the cluster is upgraded.</summary>
    /// <exception cref="CliException">the daemon is outdated</exception>
    private bool IsDecidedByVersion(string where) => UpgradeGate.IsOutdated(_version)
        ? throw UpgradeErrors.OutdatedDaemon(_version, where)
        : UpgradeGate.IsCurrent(_version);

    /// <returns>null if the server is not a swarmnet daemon</returns>
    private static async Task<int?> ReadFormatAsync(ApiClient api, CancellationToken ct)
    {
        try
        {
            return (await api.GetFeaturesAsync(ct)).ClusterFormat;
        }
        catch (CliException e) when (DockerMessages.IsUnknownRoute(e))
        {
            return null;
        }
    }

    private static bool IsDryRun(CliCommand command, Invocation cli) =>
        command.Options.FirstOrDefault(option => option.Name == DryRun) switch
        {
            null => command.Name == "diff",
            Option<bool> => cli.IsOn(DryRun),
            _ => KubectlFlags.DryRunSuffix(cli) is not null,
        };

    /// <summary>A lost manager keeps the cluster from upgrading, until one of these commands removes it.</summary>
    private static bool Rescues(CliCommand command, Invocation cli) => command.Path is "node demote" or "node rm"
        || (command.Path is "init" or "swarm init" && cli.IsOn(ClusterInit.Force));
}
