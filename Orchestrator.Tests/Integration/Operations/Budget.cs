namespace Orchestrator.Tests.Integration.Operations;

internal enum Happening
{
    Healthy, Signalled, Lost,

    /// <summary>The host's containers are about to end through a fault.</summary>
    HostLost,

    /// <summary>The managers have marked the host as down.</summary>
    HostDown,
    HostBack,
}

/// <param name="Container">SERVICE.SLOT.TASK, or empty for an event of the whole host</param>
internal sealed record HostEvent(DateTimeOffset Time, int Host, Happening What, string Container = "")
{
    public string Slot => Container.Split('.')[^2];

    public override string ToString() => $"{Time:HH:mm:ss.fff} host{Host} {What} {Container}";
}

/// <summary>
/// Checks <c>--max-unavailable 1</c>: a slot's last healthy container must not be stopped while another slot is still
/// unavailable after such a stop, or is on a node that is known to be down. Other losses do not count, because the
/// managers may have allowed the stop before they could know of them.
/// </summary>
internal sealed class Budget(string service)
{
    private readonly List<HostEvent> _healthy = [];
    private readonly Dictionary<string, HostEvent> _stopped = [];
    private readonly HashSet<int> _down = [];

    public int Stops { get; private set; }

    public int Starts { get; private set; }

    public void Apply(HostEvent next)
    {
        if (next.Container.Length > 0 && !next.Container.Contains($"{service}."))
            return;
        switch (next.What)
        {
            case Happening.Healthy:
                Starts++;
                _healthy.Add(next);
                _stopped.Remove(next.Slot);
                break;
            case Happening.Signalled:
                if (Remove(next) && !_healthy.Any(other => other.Slot == next.Slot))
                    Stop(next);
                break;
            case Happening.Lost:
                Remove(next);
                break;
            case Happening.HostLost:
                _healthy.RemoveAll(container => container.Host == next.Host);
                break;
            case Happening.HostDown:
                _down.Add(next.Host);
                break;
            case Happening.HostBack:
                _down.Remove(next.Host);
                break;
        }
    }

    private bool Remove(HostEvent ended) => _healthy.RemoveAll(other => other.Container == ended.Container) > 0;

    private void Stop(HostEvent stop)
    {
        Stops++;
        if (_stopped.Values.FirstOrDefault() is { } earlier)
            throw new AssertionException($"{service} exceeded its budget: {stop}, without a recovery from {earlier}");
        foreach (var slot in _healthy.GroupBy(container => container.Slot))
            if (slot.All(container => _down.Contains(container.Host)))
                throw new AssertionException($"{service} exceeded its budget: {stop}, while slot {slot.Key} was down");
        _stopped[stop.Slot] = stop;
    }
}
