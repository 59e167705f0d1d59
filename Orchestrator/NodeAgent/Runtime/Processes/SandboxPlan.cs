namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Which network namespace a task uses, like the modes of <c>docker run --network</c>.</summary>
internal enum SandboxKind
{
    /// <summary>The host's namespace, with the host's resolver and hosts files.</summary>
    Host,

    /// <summary>Its own namespace, attached to the cluster's networks before the program starts.</summary>
    Attached,

    /// <summary>Its own namespace, with loopback only.</summary>
    Isolated,

    /// <summary>The namespace and DNS configuration of another task on this host.</summary>
    Shared,
}

internal sealed record SandboxPlan(SandboxKind Kind)
{
    internal static readonly SandboxPlan Host = new(SandboxKind.Host);

    internal ImmutableArray<string> Attachments { get; init; } = [];

    /// <summary>Mounted at <c>/etc/resolv.conf</c>; empty to use the host's.</summary>
    internal string ResolverFile { get; init; } = "";

    internal ImmutableArray<string> Hosts { get; init; } = [];

    /// <summary>The ID of the task that owns the shared network namespace.</summary>
    internal string Owner { get; init; } = "";

    internal ImmutableArray<MountPlan> Mounts { get; init; } = [];

    /// <summary>The task has no namespace of its own.</summary>
    internal bool IsHost => Kind == SandboxKind.Host && Mounts.IsEmpty;

    internal void AddTo(FieldFile file)
    {
        file.Add("space", (int)Kind);
        file.AddAll("attach", Attachments);
        file.Add("resolver", ResolverFile);
        file.AddAll("host", Hosts);
        file.Add("owner", Owner);
        file.AddAll("mount", Mounts.SelectMany(mount => mount.ToFields()));
    }

    internal static SandboxPlan Read(FieldFile file) => new((SandboxKind)file.Number("space"))
    {
        Attachments = file.All("attach"),
        ResolverFile = file.Text("resolver"),
        Hosts = file.All("host"),
        Owner = file.Text("owner"),
        Mounts = MountPlan.Read(file.All("mount")),
    };
}
