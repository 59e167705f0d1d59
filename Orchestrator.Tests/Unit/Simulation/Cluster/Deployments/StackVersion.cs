using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>One version of the files of a stack with a migration, a site, a worker and perhaps a cache.</summary>
internal sealed record StackVersion(int Number)
{
    public const string Stack = "shop";
    public const string Network = "shop_default";
    public const string Host = "shop.test";
    public const string Migration = "shop_migrate";
    public const string Worker = "shop_worker";

    public string Site { get; init; } = "shop_web";

    public int Port { get; init; } = 8000;

    public string Path { get; init; } = "";

    public bool HasAllowList { get; init; } = true;

    public bool HasCache { get; init; }

    public bool IsMigrationJob { get; init; }

    public FailureAction OnFailure { get; init; }

    /// <summary>The service whose image is <see cref="Fault"/>; null if all work.</summary>
    public string? Broken { get; init; }

    public string Fault { get; init; } = Images.Fails;

    public IEnumerable<ServiceSpec> Specs()
    {
        var migration = Spec(Migration, Images.Ends, replicas: 1);
        yield return migration with
        {
            Mode = IsMigrationJob ? new() { Kind = ModeKind.ReplicatedJob, Replicas = 1 } : migration.Mode,
            Update = null,
            Template = migration.Template with { Restart = new() { Condition = RestartCondition.None } },
        };
        var site = Spec(Site, Images.Good, replicas: 2, $"PORT={Port}");
        var labels = site.Labels.Add(ServiceOptions.DependsOn.Label, $"{Migration}:completed")
            .Add(GatewayOptions.Domains.Label, $"{Host}={Port}{(Path.Length > 0 ? $",{Host}{Path}={Port}" : "")}");
        yield return site with { Labels = HasAllowList ? labels.Add(GatewayOptions.AllowedClients.Label, "10.0.0.0/8") : labels };
        yield return Spec(Worker, Images.Good, replicas: 1);
        if (HasCache)
            yield return Spec("shop_cache", Images.Good, replicas: 1);
    }

    private ServiceSpec Spec(string name, string kind, ulong replicas, params ImmutableArray<string> variables) => new()
    {
        Name = name,
        Labels = StringMap.Empty.Add(StackLabels.Namespace, Stack),
        Mode = new() { Replicas = replicas },
        Update = new() { Order = UpdateOrder.StartFirst, FailureAction = OnFailure },
        Rollback = new() { Order = UpdateOrder.StartFirst },
        Template = new()
        {
            Container = new() { Image = $"{(name == Broken ? Fault : kind)}:{Number}", Env = variables },
            Networks = [new() { Network = Network }],
        },
    };
}
