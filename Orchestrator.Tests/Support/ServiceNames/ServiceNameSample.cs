using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Support.ServiceNames;

internal static class ServiceNameSample
{
    public const string Address = "10.0.1.200";
    public const string Address6 = "fd00:1::200";

    public static RoutedName Name(ImmutableArray<string> services, params MappedPort[] ports) => new()
    {
        Id = "shop",
        Spec = new ServiceNameSpec { Name = "shop", DnsName = "shop", Network = new(RouterLab.Network), Services = services, Ports = [.. ports] },
        Address = new NetworkAddress { Network = new(RouterLab.Network), Address = Address, Address6 = Address6 },
    };
}
