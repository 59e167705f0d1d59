namespace Orchestrator.Control.Store;

/// <summary>A port of a host that at most one task can have.</summary>
/// <param name="Address">the listen address; empty = all addresses</param>
public readonly record struct HostPort(PortProtocol Protocol, uint Number, string Address = "") : IComparable<HostPort>
{
    public static IEnumerable<HostPort> Of(ServiceSpec spec) =>
        from port in spec.Endpoint?.Ports ?? []
        where port.Mode == PublishMode.Host && port.Published != 0 && port.PublishedEnd == 0
        select Of(port);

    /// <summary>The ephemeral host ports that the task's node chose. Other tasks cannot use them. The result excludes
    /// the ports that the scheduler allocated from a range.</summary>
    public static IEnumerable<HostPort> DynamicOf(ServiceTask task, ServiceSpec spec) =>
        task.Status.Ports.IsEmpty || spec.Endpoint is not { } endpoint
            ? []
            : from port in task.Status.Ports
              where port.Mode == PublishMode.Host && port.Published != 0
              where endpoint.Ports.Any(requested => requested is { Mode: PublishMode.Host, Published: 0 }
                  && requested.Target == port.Target && requested.Protocol == port.Protocol)
              where task.Allocation?.Ports.Any(allocated => Of(allocated).ClashesWith(Of(port))) != true
              select Of(port);

    public static HostPort Of(PortConfig port) => new(port.Protocol, port.Published, port.HostIp);

    public bool ClashesWith(HostPort other) =>
        Protocol == other.Protocol && Number == other.Number
        && (Address.Length == 0 || other.Address.Length == 0 || Address == other.Address);

    public int CompareTo(HostPort other)
    {
        if (Protocol != other.Protocol)
            return Protocol.CompareTo(other.Protocol);
        return Number != other.Number ? Number.CompareTo(other.Number) : string.CompareOrdinal(Address, other.Address);
    }

    public static bool operator <(HostPort a, HostPort b) => a.CompareTo(b) < 0;

    public static bool operator >(HostPort a, HostPort b) => a.CompareTo(b) > 0;

    public static bool operator <=(HostPort a, HostPort b) => a.CompareTo(b) <= 0;

    public static bool operator >=(HostPort a, HostPort b) => a.CompareTo(b) >= 0;
}
