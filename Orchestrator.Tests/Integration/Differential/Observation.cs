namespace Orchestrator.Tests.Integration.Differential;

/// <summary>The state of a cluster at one moment.</summary>
/// <param name="Networks">the names of the overlay networks, by ID</param>
/// <param name="Facts">all that is compared: one line for each object, and for each group of equal tasks</param>
/// <param name="Unsettled">the changes that are still in progress</param>
internal sealed record Observation(
    ImmutableArray<ServiceView> Services, ImmutableDictionary<string, string> Networks, ImmutableSortedSet<string> Facts,
    ImmutableArray<string> Unsettled)
{
    public bool IsSettled => Unsettled.IsEmpty;

    public ServiceView? Service(string name) => Services.FirstOrDefault(service => service.Name == name);

    public IEnumerable<string> UsedVolumes => Services.Select(service => service.Volume).OfType<string>();

    public bool Has(string fact) => Facts.Contains(fact);

    public bool IsWorkerActive => Facts.Any(fact => fact.StartsWith("node host2 active", StringComparison.Ordinal));

    public override string ToString() => string.Join('\n', Unsettled.Concat(Facts));
}
