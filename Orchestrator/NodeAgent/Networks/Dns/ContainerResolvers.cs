using System.Collections.Concurrent;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Installs and removes the nftables rules that send a container's DNS queries to the cluster's DNS.</summary>
internal sealed class ContainerResolvers(
    NetworkPrograms programs, ClientNamespaces namespaces, HelperWork work, TimeProvider time)
{
    /// <summary>For standalone containers. Well below the time that an engine takes to start their process.</summary>
    private static readonly TimeSpan StandalonePoll = TimeSpan.FromMilliseconds(2);

    /// <summary>Until the rules are in place, the engine forwards a task's queries to its gateway.</summary>
    private static readonly TimeSpan TaskPoll = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan NamespaceTimeout = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, bool> _waiting = new(StringComparer.Ordinal);

    /// <summary>
    /// Handles the network driver's Join call. Docker before 28 creates a new container's namespace only after this
    /// call returns, and sends no further call, so the rules are then installed by polling.
    /// </summary>
    /// <exception cref="NetworkException">the rules cannot be installed</exception>
    internal async Task JoinAsync(
        string endpoint, string sandbox, Attachment attachment, DnsClient? client, CancellationToken ct)
    {
        if (client is not null)
            namespaces.Add(endpoint, attachment.Address, sandbox);
        var rules = ResolverRedirect.Add(attachment.Address, attachment.Gateway);
        if (Exists(sandbox))
            await programs.RunAsync(sandbox, ResolverRedirect.Command, rules, ct);
        else
            work.Track(InstallLaterAsync(
                endpoint, sandbox, rules, client is { IsGuest: true } ? StandalonePoll : TaskPoll));
    }

    internal async Task LeaveAsync(string endpoint, CancellationToken ct)
    {
        _waiting.TryRemove(endpoint, out _);
        if (namespaces.Remove(endpoint) is not { } left)
            return;
        try
        {
            await programs.RunAsync(left.Path, ResolverRedirect.Command, ResolverRedirect.Remove(left.Address), ct);
        }
        catch (NetworkException)
        {
            // The rules were deleted with the namespace.
        }
    }

    private async Task InstallLaterAsync(string endpoint, string sandbox, string rules, TimeSpan poll)
    {
        _waiting[endpoint] = true;
        var start = time.GetTimestamp();
        while (_waiting.ContainsKey(endpoint) && !Exists(sandbox) && time.GetElapsedTime(start) < NamespaceTimeout)
            await Task.Delay(poll, time, CancellationToken.None);
        if (_waiting.TryRemove(endpoint, out _))
            await programs.RunAsync(sandbox, ResolverRedirect.Command, rules, CancellationToken.None);
    }

    /// <summary>The engine creates an empty file, then mounts the namespace on it.</summary>
    private static bool Exists(string sandbox)
    {
        if (!File.Exists(sandbox))
            return false;
        try
        {
            NamespaceThread.Run(sandbox, static () => { });
            return true;
        }
        catch (NetworkException)
        {
            return false;
        }
    }
}
