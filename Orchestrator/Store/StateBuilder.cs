using System.Diagnostics.CodeAnalysis;
using Orchestrator.Model;
using Orchestrator.Primitives;
using Orchestrator.Primitives.Collections;

namespace Orchestrator.Store;

/// <summary>The next snapshot in the making: the tables and every index on them, changed together.</summary>
internal sealed class StateBuilder
{
    private readonly SortedMapBuilder<Cluster> _clusters;
    private readonly SortedMapBuilder<Node> _nodes;
    private readonly SortedMapBuilder<Service> _services;
    private readonly SortedMapBuilder<ServiceRevision> _revisions;
    private readonly SortedMapBuilder<string> _names;
    private readonly SortedMapBuilder<SwarmNetwork> _networks;
    private readonly SortedMapBuilder<AttachedContainer> _containers;
    private readonly SortedMapBuilder<Secret> _secrets;
    private readonly SortedMapBuilder<Config> _configs;
    private readonly SortedMapBuilder<PageToken> _pageTokens;
    private readonly SortedMapBuilder<Hook> _hooks;
    private readonly SortedMapBuilder<ServiceHook> _serviceHooks;
    private readonly SortedMapBuilder<Volume> _volumes;
    private readonly GroupedMapBuilder<Volume> _volumesByNode;
    private readonly ClaimTable _claims;
    private readonly ServiceContents _contents;
    private readonly TaskTable _tasks;

    /// <param name="changes">how many are to come, at most</param>
    public StateBuilder(StateSnapshot state, int changes)
    {
        _clusters = state.Clusters.ToBuilder();
        _nodes = state.Nodes.ToBuilder();
        _services = state.Services.ToBuilder();
        _revisions = state.Revisions.ToBuilder();
        _names = state.Names.ToBuilder();
        _networks = state.Networks.ToBuilder();
        _containers = state.Containers.ToBuilder();
        _secrets = state.Secrets.ToBuilder();
        _configs = state.Configs.ToBuilder();
        _pageTokens = state.PageTokens.ToBuilder();
        _hooks = state.Hooks.ToBuilder();
        _serviceHooks = state.ServiceHooks.ToBuilder();
        _volumes = state.Volumes.ToBuilder();
        _volumesByNode = new(state.VolumesByNode);
        _claims = new ClaimTable(state.Claims);
        Level = state.Level;
        _contents = new ServiceContents(state.ByService, changes);
        _tasks = new TaskTable(state, _contents);
    }

    /// <inheritdoc cref="StateSnapshot.Level"/>
    public int Level { get; set; }

    public bool TryFind(Table table, string key, [NotNullWhen(true)] out IStoreObject? value)
    {
        value = table switch
        {
            Table.Clusters => _clusters.GetValueOrDefault(key),
            Table.Nodes => _nodes.GetValueOrDefault(key),
            Table.Services => _services.GetValueOrDefault(key),
            Table.Revisions => _revisions.GetValueOrDefault(key),
            Table.Tasks => _tasks.Find(key),
            Table.Networks => _networks.GetValueOrDefault(key),
            Table.Containers => _containers.GetValueOrDefault(key),
            Table.Secrets => _secrets.GetValueOrDefault(key),
            Table.Configs => _configs.GetValueOrDefault(key),
            Table.PageTokens => _pageTokens.GetValueOrDefault(key),
            Table.Hooks => _hooks.GetValueOrDefault(key),
            Table.ServiceHooks => _serviceHooks.GetValueOrDefault(key),
            Table.Volumes => _volumes.GetValueOrDefault(key),
        };
        return value is not null;
    }

    /// <summary>Puts the object under its key and keeps unique what has to be.</summary>
    /// <param name="old">what is stored under the key; null when it is new</param>
    public Refusal? Put(Table table, IStoreObject? old, IStoreObject value)
    {
        var name = value.UniqueName is { } unique ? StateSnapshot.NameKey(table, unique) : null;
        if (name is not null && _names.TryGetValue(name, out var owner) && owner != value.Key)
            return new Refusal(RefusalKind.NameTaken, $"{table}/{value.UniqueName}");
        Forget(table, old);
        if (name is not null)
            _names[name] = value.Key;
        if (_claims.Replace(old, value) is { } taken)
            return new Refusal(RefusalKind.Stale, taken);
        return value is ServiceTask task ? PutTask((ServiceTask?)old, task) : Store(value);
    }

    /// <summary>The state that consists of these objects, parents before children.</summary>
    /// <returns>why they do not fit together; null when they do</returns>
    public Refusal? Load(ImmutableArray<IStoreObject> objects)
    {
        foreach (var value in objects)
        {
            var table = Change.TableOf(value);
            if (TryFind(table, value.Key, out _))
                return new Refusal(RefusalKind.Exists, $"{table}/{value.Key}");
            if (Put(table, null, value) is { } refusal)
                return refusal;
        }
        return null;
    }

    /// <summary>Removes the object; what something uses stays: revisions, networks, secrets and configs.</summary>
    public Refusal? Delete(Table table, string key)
    {
        if (table == Table.Revisions && IsUsed(_revisions[key]))
            return new Refusal(RefusalKind.InUse, $"{table}/{key}");
        if (TryFind(table, key, out var old))
        {
            if (Claim.On(old) is { } use && _claims.HasAny(use))
                return new Refusal(RefusalKind.InUse, $"{table}/{key}");
            Forget(table, old);
            _claims.Remove(old);
        }
        _ = table switch
        {
            Table.Clusters => _clusters.Remove(key),
            Table.Nodes => _nodes.Remove(key),
            Table.Services => _services.Remove(key),
            Table.Revisions => RemoveRevision(_revisions[key]),
            Table.Tasks => _tasks.Find(key) is { } task && _tasks.Remove(task),
            Table.Networks => _networks.Remove(key),
            Table.Containers => _containers.Remove(key),
            Table.Secrets => _secrets.Remove(key),
            Table.Configs => _configs.Remove(key),
            Table.PageTokens => _pageTokens.Remove(key),
            Table.Hooks => _hooks.Remove(key),
            Table.ServiceHooks => _serviceHooks.Remove(key),
            Table.Volumes => _volumesByNode.Open(_volumes[key].NodeId.Value).Remove(key) && _volumes.Remove(key),
        };
        return null;
    }

    public StateSnapshot Build(ulong index) => new()
    {
        Index = index,
        Level = Level,
        Clusters = _clusters.ToImmutable(),
        Nodes = _nodes.ToImmutable(),
        Services = _services.ToImmutable(),
        Revisions = _revisions.ToImmutable(),
        Names = _names.ToImmutable(),
        Networks = _networks.ToImmutable(),
        Containers = _containers.ToImmutable(),
        Secrets = _secrets.ToImmutable(),
        Configs = _configs.ToImmutable(),
        PageTokens = _pageTokens.ToImmutable(),
        Hooks = _hooks.ToImmutable(),
        ServiceHooks = _serviceHooks.ToImmutable(),
        Volumes = _volumes.ToImmutable(),
        VolumesByNode = _volumesByNode.ToImmutable(),
        Claims = _claims.ToImmutable(),
        Tasks = _tasks.All,
        ByService = _contents.ToImmutable(),
        ByNode = _tasks.ByNode,
        Unplaced = _tasks.Unplaced,
        Sharers = _tasks.Sharers,
        Usage = _tasks.Usage,
    };

    private Refusal? PutTask(ServiceTask? old, ServiceTask task)
    {
        Invariant.Require(old is null || old.ServiceId == task.ServiceId, "a task stays with its service");
        var content = _contents[task.ServiceId];
        if (!content.Revisions.TryGetValue(task.Revision, out var revision))
            return new Refusal(
                RefusalKind.Missing, $"{Table.Revisions}/{ServiceRevision.KeyOf(task.ServiceId, task.Revision)}");
        // Each entry of the log brings ids of its own: all tasks of a service or a node would keep one each.
        var node = task.NodeId is { } id && _nodes.GetValueOrDefault(id.Value) is { } known ? known.Id : task.NodeId;
        _tasks.Put(old, task with { ServiceId = revision.ServiceId, NodeId = node }, content);
        return null;
    }

    private bool IsUsed(ServiceRevision revision) =>
        _contents[revision.ServiceId].Tasks.Values.Any(task => task.Revision == revision.Number);

    private Refusal? Store(IStoreObject value)
    {
        switch (value)
        {
            case Cluster cluster: _clusters[cluster.Key] = cluster; break;
            case Node node: _nodes[node.Key] = node; break;
            case Service service: _services[service.Key] = service; break;
            case ServiceRevision revision: PutRevision(revision); break;
            case SwarmNetwork network: _networks[network.Key] = network; break;
            case AttachedContainer container: _containers[container.Key] = container; break;
            case Secret secret: _secrets[secret.Key] = secret; break;
            case Config config: _configs[config.Key] = config; break;
            case PageToken token: _pageTokens[token.Key] = token; break;
            case Hook hook: _hooks[hook.Key] = hook; break;
            case ServiceHook hook: _serviceHooks[hook.Key] = hook; break;
            case Volume volume:
                _volumesByNode.Open(volume.NodeId.Value)[volume.Key] = _volumes[volume.Key] = volume;
                break;
            default: throw new InvariantException($"no table holds {value.GetType().Name}");
        }
        return null;
    }

    private void PutRevision(ServiceRevision revision)
    {
        _revisions[revision.Key] = revision;
        var content = _contents[revision.ServiceId];
        content.Revisions = content.Revisions.SetItem(revision.Number, revision);
    }

    private bool RemoveRevision(ServiceRevision revision)
    {
        var content = _contents[revision.ServiceId];
        content.Revisions = content.Revisions.Remove(revision.Number);
        return _revisions.Remove(revision.Key);
    }

    private void Forget(Table table, IStoreObject? old)
    {
        if (old?.UniqueName is { } name)
            _names.Remove(StateSnapshot.NameKey(table, name));
    }
}
