using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>One version of the files of a stack with a database, a migration, a site, a worker and perhaps a cache.</summary>
internal sealed record StackVersion(int Number)
{
    public const string Stack = "shop";
    public const string Network = "shop_default";
    public const string Host = "shop.test";
    public const string Migration = "shop_migrate";
    public const string Worker = "shop_worker";
    public const string Database = "shop_db";
    public const string DataVolume = "shop_data";
    public const string ProjectFolder = "/project/sql";

    /// <summary>An external secret of the migration and the site.</summary>
    public const string Password = "password";

    /// <summary>The namespace from which images are promoted.</summary>
    public const string Staging = "staging";

    public static ImmutableArray<string> Sites { get; } = ["shop_web", "shop_site"];

    /// <summary><see cref="Staging"/> has no database, no secret, and one replica of the site.</summary>
    public bool IsStaging { get; init; }

    public string Namespace => IsStaging ? Staging : Namespaces.Default;

    public string Site { get; init; } = "shop_web";

    public int Port { get; init; } = 8000;

    public string Path { get; init; } = "";

    public bool HasDomain { get; init; } = true;

    public bool HasAllowList { get; init; } = true;

    public bool HasCache { get; init; }

    public bool IsMigrationJob { get; init; }

    public bool RunsInEveryRelease { get; init; }

    /// <summary>The migration mounts <see cref="ProjectFolder"/>.</summary>
    public bool MountsFiles { get; init; }

    /// <summary>The content of <see cref="ProjectFolder"/>.</summary>
    public int Files { get; init; }

    /// <summary>A variable of the migration.</summary>
    public int Setting { get; init; }

    /// <summary>The number of the migration's image, if it is not that of the others.</summary>
    public int? MigrationNumber { get; init; }

    /// <summary>The files have <c>build</c> sections with fixed tags, instead of one for each version.</summary>
    public bool IsBuilt { get; init; }

    public FailureAction OnFailure { get; init; }

    /// <summary>The service whose image is <see cref="Fault"/>; null if all work.</summary>
    public string? Broken { get; init; }

    public string Fault { get; init; } = Images.Fails;

    public IEnumerable<ServiceSpec> Specs()
    {
        var database = Spec(Database, replicas: 1);
        if (!IsStaging)
            yield return With(database with { Update = null, Rollback = null }, container => container with
            {
                Mounts = [new() { Type = MountType.Volume, Source = DataVolume, Target = "/data" }],
            });
        ImmutableArray<FileReference> secrets =
            IsStaging ? [] : [new() { Id = new(Password), Name = Password, Target = Password }];
        var migration = With(Spec(Migration, replicas: 1, $"SETTING={Setting}"), container => container with
        {
            Args = [Images.Ends], Secrets = secrets,
            Mounts = MountsFiles ? [new() { Type = MountType.Bind, Source = ProjectFolder, Target = "/sql", ReadOnly = true }] : [],
        });
        var options = IsStaging
            ? migration.Labels
            : migration.Labels.Add(ServiceOptions.DependsOn.Label, $"{Database}:started");
        yield return migration with
        {
            Labels = RunsInEveryRelease ? options.Add(ServiceOptions.Run.Label, "every-release") : options,
            Mode = IsMigrationJob ? new() { Kind = ModeKind.ReplicatedJob, Replicas = 1 } : migration.Mode,
            Update = null,
            Template = migration.Template with { Restart = new() { Condition = RestartCondition.None } },
        };
        var site = With(Spec(Site, IsStaging ? 1u : 2u, $"PORT={Port}"), one => one with { Secrets = secrets });
        var labels = site.Labels.Add(ServiceOptions.DependsOn.Label, $"{Migration}:completed").Add(ServiceOptions.Pull.Label, "never");
        if (HasDomain)
            labels = labels.Add(GatewayOptions.Domains.Label, $"{Host}={Port}{(Path.Length > 0 ? $",{Host}{Path}={Port}" : "")}");
        yield return site with { Labels = HasAllowList ? labels.Add(GatewayOptions.AllowedClients.Label, "10.0.0.0/8") : labels };
        yield return Spec(Worker, replicas: 1);
        if (HasCache)
            yield return Spec("shop_cache", replicas: 1);
    }

    public static ServiceSpec With(ServiceSpec spec, Func<ContainerSpec, ContainerSpec> change) =>
        spec with { Template = spec.Template with { Container = change(spec.Template.Container) } };

    public string ImageOf(string name)
    {
        var (kind, number) = (name == Broken ? Fault : Images.Good, name == Migration ? MigrationNumber ?? Number : Number);
        return HasBuild(name) ? Images.Built(PrivateImages.NameOf(Namespace, TagOf(name)), kind, number)
            : name == Database ? $"{Images.Good}:db" : $"{kind}:{number}";
    }

    public bool HasBuild(string name) => IsBuilt && name != Database;

    /// <summary>The image as the files have it. The site keeps its tag when it is renamed.</summary>
    public string TagOf(string name) =>
        HasBuild(name) ? $"{(Sites.Contains(name) ? "shop_app" : name)}:latest" : ImageOf(name);

    private ServiceSpec Spec(string name, ulong replicas, params ImmutableArray<string> variables) => new()
    {
        Name = name,
        Labels = StringMap.Empty.Add(StackLabels.Namespace, Stack).Add(StackLabels.Image, TagOf(name)),
        Mode = new() { Replicas = replicas },
        Update = new() { Order = UpdateOrder.StartFirst, FailureAction = OnFailure },
        Rollback = new() { Order = UpdateOrder.StartFirst },
        Template = new()
        {
            Container = new() { Image = ImageOf(name), Env = variables },
            Networks = [new() { Network = Network }],
        },
    };
}
