using System.Net;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

public sealed class TaskClientsTests
{
    [TestCase("10.0.0.0/16", "10.0.2.5", null, true, TestName = "An_outside_client_may_have_the_address_of_a_task")]
    [TestCase("10.0.0.0/16", "10.0.2.5", "10.0.2.5", false, TestName = "An_office_range_admits_no_task")]
    [TestCase("10.0.0.0/16", "10.0.9.5", "10.0.9.5", false, TestName = "A_task_on_an_unknown_network_is_refused")]
    [TestCase("10.0.0.0/16", "10.0.1.5", "10.0.1.5", true, TestName = "A_task_on_the_sites_network_is_admitted")]
    [TestCase("10.0.0.0/8", "10.0.2.5", "10.0.2.5", true, TestName = "A_range_with_the_node_admits_its_tasks")]
    [TestCase("10.91.0.0/24", "10.0.2.5", "10.0.2.5", false, TestName = "The_nodes_range_alone_admits_no_task")]
    [TestCase("192.0.2.0/24", "192.0.2.1", "10.0.2.5", false, TestName = "Another_namespace_cannot_name_the_client")]
    [TestCase("192.0.2.0/24", "192.0.2.1", "10.0.3.5", true, TestName = "A_proxy_in_the_default_namespace_names_the_client")]
    public void Admits(string allowed, string client, string? task, bool expected)
    {
        var site = new ProxyService { Id = new("site"), Namespace = "blue" };
        var clients = new TaskClients(
        [
            new() { Subnets = ["10.0.1.0/24"], Namespace = "blue", ReachableServices = [site.Id] },
            new() { Subnets = ["10.0.2.0/24"], Namespace = "red" }, new() { Subnets = ["10.0.3.0/24"] },
        ]);
        var origin = task is null ? null : new TaskOrigin(IPAddress.Parse(task), IPAddress.Parse("10.91.0.1"));
        Assert.That(clients.Admits(new([allowed]), IPAddress.Parse(client), origin, site), Is.EqualTo(expected));
    }
}
