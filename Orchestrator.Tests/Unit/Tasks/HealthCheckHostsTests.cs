using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

public sealed class HealthCheckHostsTests
{
    [TestCase("wget -qO- http://db/", "db")]
    [TestCase("curl -f 'https://ann:secret@shop_db:8443/up'", "shop_db")]
    [TestCase("curl -fs -o /dev/null db/health", "db")]
    [TestCase("mysqladmin ping -h db", "db")]
    [TestCase("mysqladmin ping -hdb", "db")]
    [TestCase("pg_isready --host=\"${HOST}\"", "db")]
    [TestCase("nc -z -w 2 db 5432", "db")]
    [TestCase("mongosh db:27017/test", "db")]
    [TestCase("pg_isready -U db", null)]
    [TestCase("db members", null)]
    [TestCase("curl http://db.example.com/db http://other-db:80", null)]
    [TestCase("curl http://pinned", null)]
    public void A_name_of_the_service_that_the_check_calls_leads_to_the_task(string command, string? name)
    {
        var container = new ContainerSpec
        {
            Image = "x", Env = ["HOST=db"], Hosts = ["10.9.9.9 pinned"], Health = new() { Test = ["CMD-SHELL", command] },
        };
        var joined = Assignments.Networked().Networks[0] with { Address = "10.0.0.7", Aliases = ["db", "pinned"] };
        Assert.That(
            HealthCheckHosts.AddTo(container, "shop_db", [joined]).Hosts.Skip(1).SingleOrDefault(),
            Is.EqualTo(name is null ? null : $"10.0.0.7 {name}"));
    }
}
