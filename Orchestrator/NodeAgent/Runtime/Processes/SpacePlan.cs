namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Whose network a task has.</summary>
internal enum SpaceKind
{
    /// <summary>The host's, with its files.</summary>
    Host,

    /// <summary>A network of its own, which is joined to the cluster's networks before the program starts.</summary>
    Joined,

    /// <summary>A network of its own that leads nowhere.</summary>
    Alone,

    /// <summary>The network of another task of this host, with its names.</summary>
    Shared,
}

/// <summary>The network of a task, and the files that go with it.</summary>
internal sealed record SpacePlan(SpaceKind Kind)
{
    internal static readonly SpacePlan OfHost = new(SpaceKind.Host);

    /// <summary>What the joiner is told.</summary>
    internal ImmutableArray<string> Attachments { get; init; } = [];

    /// <summary>To be <c>/etc/resolv.conf</c>; empty: the host's.</summary>
    internal string ResolverFile { get; init; } = "";

    /// <summary>Lines of <c>/etc/hosts</c>.</summary>
    internal ImmutableArray<string> Hosts { get; init; } = [];

    /// <summary>Id of the task whose network it is.</summary>
    internal string Owner { get; init; } = "";

    internal ImmutableArray<MountPlan> Mounts { get; init; } = [];

    /// <summary>The task has no namespace of its own.</summary>
    internal bool IsHost => Kind == SpaceKind.Host && Mounts.IsEmpty;

    internal void AddTo(FieldFile file)
    {
        file.Add("space", (int)Kind);
        file.AddAll("attach", Attachments);
        file.Add("resolver", ResolverFile);
        file.AddAll("host", Hosts);
        file.Add("owner", Owner);
        file.AddAll("mount", Mounts.SelectMany(mount => mount.ToFields()));
    }

    internal static SpacePlan Read(FieldFile file) => new((SpaceKind)file.Number("space"))
    {
        Attachments = file.All("attach"),
        ResolverFile = file.Text("resolver"),
        Hosts = file.All("host"),
        Owner = file.Text("owner"),
        Mounts = MountPlan.Read(file.All("mount")),
    };
}
