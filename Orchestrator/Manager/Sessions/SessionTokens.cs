using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions;

/// <summary>Issues and renews the service account tokens of one session's tasks.</summary>
internal sealed class SessionTokens(NodeId node, Func<StateSnapshot, ImmutableArray<string>> hostsOf)
{
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(10);

    /// <summary>Much longer than the interval, so that a token outlasts an election or a daemon's restart.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private TaskTokenSet _sent = new();
    private DateTimeOffset _issuedAt;

    /// <summary>The parts of the state from which the last set was built, compared by reference.</summary>
    private object?[] _inputs = [];

    /// <returns>null while no task of the node has a token</returns>
    public ITimer? WakeAtRenewal(TimeProvider time, Action wake)
    {
        if (_sent.Tokens.IsEmpty)
            return null;
        // The lower bound prevents a busy loop while the session cannot send, such as while its node counts as down.
        var wait = (_issuedAt + RenewalInterval - time.GetUtcNow()).Ticks;
        var due = TimeSpan.FromTicks(Math.Clamp(wait, TimeSpan.TicksPerSecond, RenewalInterval.Ticks));
        return time.CreateTimer(_ => wake(), null, due, Timeout.InfiniteTimeSpan);
    }

    /// <returns>null if the agent's tokens are up to date</returns>
    public TaskTokenSet? Next(StateSnapshot state, DateTimeOffset now)
    {
        var accounts = state.All(StoredKinds.ServiceAccounts);
        if (state.Access is not { } access || (accounts.IsEmpty && _sent.Tokens.IsEmpty))
            return null;
        // Rounded down to the interval, so that a new task or a new leader does not change the tokens of other tasks.
        var issuedAt = new DateTimeOffset(now.UtcTicks - (now.UtcTicks % RenewalInterval.Ticks), TimeSpan.Zero);
        var tasks = state.TasksOn(node);
        object?[] inputs = [tasks, accounts, access, state.Nodes];
        if (issuedAt == _issuedAt && inputs.SequenceEqual(_inputs, ReferenceEqualityComparer.Instance))
            return null;
        (_issuedAt, _inputs) = (issuedAt, inputs);

        var tokens = StringMap.Empty.ToBuilder();
        foreach (var task in tasks.Values)
            if (task.Status.State.HoldsResources() && state.AccountOf(state.SpecOf(task)) is { } account)
                tokens[task.Key] = new TaskToken(task.Id, account.Id, issuedAt + Lifetime).Sign(access.SigningKey.Span);
        var set = tokens.Count == 0 ? new TaskTokenSet() : new TaskTokenSet
        {
            Tokens = tokens.ToImmutable(), CaCertificate = access.CaCertificate, Hosts = hostsOf(state),
        };
        return Canonical.Same(set, _sent) ? null : _sent = set;
    }
}
