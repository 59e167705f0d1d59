namespace Orchestrator.Tests.Integration.Differential;

/// <summary>Draws commands of the stock Docker client. Most suit the observed cluster, and some must be refused.</summary>
/// <remarks>Swarm mode's result must not depend on its choice among equal nodes. So only the worker is drained, paused
/// or labelled, each constraint selects one host, and a volume's users are constrained to one host.</remarks>
internal sealed class CommandGenerator
{
    public const string OnManager = "node.hostname==host1";

    private static readonly string[] ServiceNames = ["web", "api", "db"];
    private static readonly string[] NetworkNames = ["front", "back"];
    private static readonly string[] VolumeNames = ["data1", "data2", "app_data"];

    private static readonly string[] Constraints =
        [OnManager, "node.role==worker", "node.labels.zone==a", "node.hostname!=host1"];

    private readonly Random _random;
    private readonly StackFile _stack;

    /// <summary>Each returns null if it has nothing to act on.</summary>
    private readonly List<Func<Observation, string?>> _kinds;

    private readonly HashSet<string> _mountedVolumes = [];
    private string _lastService = "";
    private bool _hasUpdated;
    private int _version;

    public CommandGenerator(int seed)
    {
        _random = new Random(seed);
        _stack = new StackFile(_random);
        Func<Observation, string?>[][] features =
        [
            [Scale, ChangeLabel, ChangeLabel, RollBack, RollBack],
            [UpdateToBrokenImage, UpdateToBrokenImage, RollBack],
            [ChangeNode, ChangeNode, ChangeConstraint],
            [CreateOrRemoveNetwork, ChangeNetworks, ChangeNetworks, Remove],
            [CreateOrRemoveFile, CreateOrRemoveFile, ChangeFiles, ChangeFiles],
            [CreateWithVolume, CreateWithVolume, RemoveVolume, RemoveVolume, RemoveVolume, Remove, Remove],
            [DeployStack, DeployStack, DeployStack, RemoveStack, RemoveVolume, RemoveVolume, RemoveVolume],
            [Release, UpdateImage, UpdateImage],
        ];
        // With half of the features, a seed combines them more often.
        _random.Shuffle(features);
        _kinds = [Create, Create, Update, Update, .. features.Take(features.Length / 2).SelectMany(kinds => kinds)];
    }

    public static IEnumerable<string> Preparation => NetworkNames.Select(name => $"docker network create -d overlay {name}");

    public static string AliasOf(string service) => $"www-{service}";

    public string Next(Observation seen)
    {
        _mountedVolumes.UnionWith(seen.UsedVolumes);
        // People mostly roll back a change right after they have made it.
        var command = _hasUpdated && OneIn(3) ? RollBack(seen) : null;
        while (command is null || ListedDifferences.MayRemoveNeededObject(command, seen))
            command = Pick(_kinds)(seen);
        _hasUpdated = command.StartsWith("docker service update", StringComparison.Ordinal);
        return command;
    }

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    private bool OneIn(int count) => _random.Next(count) == 0;

    /// <summary>Prefers the service of the last command, as people do.</summary>
    private string? WithService(Observation seen, Func<ServiceView, string?> command)
    {
        if (seen.Services.IsEmpty)
            return null;
        var service = (OneIn(3) ? null : seen.Service(_lastService)) ?? Pick(seen.Services);
        _lastService = service.Name;
        return command(service);
    }

    private string Image() => $"$APP:{(OneIn(2) ? "latest" : _random.Next(1, TestedCluster.Builds + 1))}";

    private string Attachment(string service, string network) =>
        OneIn(2) ? network : $"name={network},alias={AliasOf(service)}";

    private string? Create(Observation seen)
    {
        var mode = OneIn(5) ? "--mode global" : $"--replicas {_random.Next(1, 4)}";
        return Create(seen, OneIn(4) ? $"{mode} --constraint {Pick(Constraints)}" : mode);
    }

    private string? CreateWithVolume(Observation seen)
    {
        var host = _random.Next(1, 3);
        return Create(seen, $"--constraint node.hostname==host{host} --mount src=data{host},dst=/data");
    }

    private string? Create(Observation seen, string flags)
    {
        var name = Pick(ServiceNames);
        if (seen.Service(name) is not null && !OneIn(8))
            return null;
        foreach (var network in NetworkNames.Where(network => seen.Has($"network {network}") ? !OneIn(3) : OneIn(8)))
            flags += $" --network {Attachment(name, network)}";
        if (OneIn(2))
            flags += " --update-order start-first";
        if (OneIn(3))
            flags += " --update-failure-action rollback";
        return $"docker service create -d --name {name} -e NAME={name} -e VERSION={++_version} --endpoint-mode $MODE "
            + $"--update-monitor 1s --rollback-monitor 1s {flags} {Image()}";
    }

    private string? Remove(Observation seen) => OneIn(8)
        ? $"docker service rm {Pick(ServiceNames)}"
        : WithService(seen, service => $"docker service rm {service.Name}");

    /// <summary>The client waits only where it will return: it waits forever for a task that fits on no node.</summary>
    private string Update(Observation seen, ServiceView service, string flags)
    {
        var canWait = seen.IsWorkerActive && service is { HasPendingTask: false, IsPaused: false }
            && service.Tasks.Any(ServiceView.IsRunning);
        return $"docker service update {(canWait && OneIn(2) ? "-q" : "-d")} {flags} {service.Name}";
    }

    private string? Update(Observation seen) =>
        WithService(seen, service => Update(seen, service, OneIn(6) ? "--force" : $"--env-add VERSION={++_version}"));

    private string? UpdateImage(Observation seen) => WithService(seen, service => Update(seen, service, $"--image {Image()}"));

    private string? UpdateToBrokenImage(Observation seen) => WithService(seen, service =>
    {
        var others = OneIn(3) ? $"--env-add VERSION={++_version}" : NetworkFlags(seen, service);
        return Update(seen, service, $"--image $APP:broken {others}");
    });

    private string? Scale(Observation seen) =>
        WithService(seen, service => $"docker service scale -d {service.Name}={_random.Next(4)}");

    private string? ChangeLabel(Observation seen) => WithService(seen, service =>
        $"docker service update -d {(OneIn(5) ? "--label-rm rule" : $"--label-add rule={++_version}")} {service.Name}");

    private string? RollBack(Observation seen) => WithService(seen, service =>
        service.PreviousSpec is null && !OneIn(6) ? null : $"docker service rollback -d {service.Name}");

    private string? ChangeConstraint(Observation seen) => WithService(seen, service =>
    {
        var flag = service.Constraints is [var constraint] ? $"--constraint-rm {constraint}" : $"--constraint-add {Pick(Constraints)}";
        return service.Volume is not null || service.IsInStack ? null : $"docker service update -d {flag} {service.Name}";
    });

    private string ChangeNode(Observation seen)
    {
        if (OneIn(2))
            return $"docker node update {(OneIn(3) ? "--label-rm zone" : $"--label-add zone={Pick(["a", "a", "b"])}")} host2";
        return $"docker node update --availability {(seen.IsWorkerActive ? Pick(["drain", "drain", "pause"]) : "active")} host2";
    }

    private string? CreateOrRemoveNetwork(Observation seen)
    {
        var name = Pick(NetworkNames);
        return seen.Has($"network {name}") != OneIn(6) ? $"docker network rm {name}" : $"docker network create -d overlay {name}";
    }

    private string? ChangeNetworks(Observation seen) =>
        WithService(seen, service => Update(seen, service, NetworkFlags(seen, service)));

    private string NetworkFlags(Observation seen, ServiceView service)
    {
        var network = Pick(NetworkNames);
        return service.NetworkIds.Any(id => seen.Networks.GetValueOrDefault(id) == network)
            ? $"--network-rm {network}"
            : $"--network-add {Attachment(service.Name, network)}";
    }

    private string CreateOrRemoveFile(Observation seen)
    {
        var kind = Pick(["secret", "config"]);
        var name = $"{kind}{_random.Next(1, 3)}";
        return seen.Has($"{kind} {name}") != OneIn(6)
            ? $"docker {kind} rm {name}"
            : $"echo {name}.{++_version} | docker {kind} create {name} -";
    }

    private string? ChangeFiles(Observation seen) => WithService(seen, service =>
    {
        var (kind, field, target) = Pick([("secret", "Secret", "key"), ("config", "Config", "/settings")]);
        var name = $"{kind}{_random.Next(1, 3)}";
        if (!seen.Has($"{kind} {name}") && !OneIn(8))
            return null;
        var flags = service.Files(field).Select(old => $"--{kind}-rm {old}").ToList();
        if (!service.Files(field).Contains(name))
            flags.Add($"--{kind}-add source={name},target={target}");
        return Update(seen, service, string.Join(' ', flags));
    });

    /// <summary>Swarm mode removes a volume only through its own node.</summary>
    private string? RemoveVolume(Observation seen)
    {
        var volume = Pick([.. _mountedVolumes.Except(seen.UsedVolumes).Order(StringComparer.Ordinal), Pick(VolumeNames)]);
        var isWorthTrying = seen.UsedVolumes.Contains(volume) ? OneIn(6) : _mountedVolumes.Remove(volume) || OneIn(20);
        return isWorthTrying ? $"docker {(volume == "data2" ? "-H $WORKER " : "")}volume rm {volume}" : null;
    }

    private string Release(Observation seen) => $"{TestedCluster.Release}{_random.Next(1, TestedCluster.Builds + 1)}";

    private string DeployStack(Observation seen)
    {
        if (!OneIn(3))
            _stack.Edit(++_version);
        return $"echo '{_stack}' | docker stack deploy -d{(OneIn(2) ? " --prune" : "")} -c - app";
    }

    private string? RemoveStack(Observation seen) =>
        seen.Services.Any(service => service.IsInStack) || OneIn(8) ? "docker stack rm app" : null;
}
