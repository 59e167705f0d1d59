using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Selects the services to deploy: those with an enabled profile, and those without a profile.</summary>
internal sealed class ServiceSelection
{
    private const string AllProfiles = "*";

    private readonly Dictionary<string, ImmutableArray<string>> _profiles = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<string, Section> _enabled = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Section> _disabled = new(StringComparer.Ordinal);
    private readonly List<ComposePodContainer> _podContainers = [];

    public ServiceSelection(Section root, ImmutableArray<string> profiles)
    {
        if (!root.Has("services"))
            root.Problems.Error(root.Location, "no services are defined: add a top-level \"services\" section");
        foreach (var (key, service) in root.Children("services"))
        {
            _profiles[key] = [.. service.Texts("profiles").Select(text => text.Text)];
            if (!_profiles[key].IsEmpty && !profiles.Contains(AllProfiles) && !_profiles[key].Intersect(profiles).Any())
                _disabled[key] = service;
            else if (ComposePodContainer.Read(key, service) is { } container)
                _podContainers.Add(container);
            else
                _enabled[key] = service;
        }
        // The containers of a service whose profile is not enabled are left out with it.
        foreach (var container in _podContainers.Where(container => container.Owner.Length > 0))
            if (!Defines(container.Owner) || OwnerOf(container.Owner) is not null)
                container.Service.Error(ServicePod.Key, ProblemOf(container.Owner)!);
        Aliases = new StackAliases(root, this);
        OneShots = ServiceOrder.OneShots(this);
    }

    public StackAliases Aliases { get; }

    /// <inheritdoc cref="ServiceOrder.OneShots"/>
    public IReadOnlySet<string> OneShots { get; }

    public IReadOnlyList<ComposePodContainer> PodContainersOf(string key) =>
        _podContainers.FindAll(container => container.Owner == key);

    /// <returns>null unless the service is an init container or sidecar</returns>
    public string? OwnerOf(string key) => _podContainers.Find(container => container.Key == key)?.Owner;

    public IReadOnlyDictionary<string, Section> Enabled => _enabled;

    public IReadOnlyDictionary<string, Section> Disabled => _disabled;

    /// <summary>Also true for a service whose profile is not enabled.</summary>
    public bool Defines(string key) => _profiles.ContainsKey(key);

    /// <returns>why another service cannot refer to this one; null if it can</returns>
    public string? ProblemOf(string key)
    {
        if (_enabled.ContainsKey(key))
            return null;
        if (OwnerOf(key) is { } owner)
            return $"{key} is not a service of its own, but a container in the tasks of {Excerpt.Of(owner)}";
        return _profiles.TryGetValue(key, out var profiles)
            ? $"service {key} is not enabled: it requires the profile {string.Join(" or ", profiles)}"
            : $"service {Excerpt.Of(key)} is not defined. {Suggestions.DidYouMean(Excerpt.Of(key), _profiles.Keys)}";
    }
}
