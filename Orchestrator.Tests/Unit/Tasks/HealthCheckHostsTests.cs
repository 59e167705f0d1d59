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
    public async Task A_name_of_the_service_that_the_check_calls_leads_to_the_task(string command, string? name)
    {
        var container = new ContainerSpec
        {
            Image = "x", Env = ["HOST=db"], Hosts = ["10.9.9.9 pinned"], Health = new() { Test = ["CMD-SHELL", command] },
        };
        var joined = Assignments.Networked().Networks[0] with { Address = "10.0.0.7", Aliases = ["db", "pinned"] };
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(
            1, Assignments.Networked() with { ServiceName = "shop_db", Networks = [joined], Template = new() { Container = container } }));
        await Eventually.True("the container", () => !rig.Runtime.Prepared.IsEmpty);
        Assert.That(
            rig.Runtime.Prepared.Values.Single().Container.Hosts.Skip(1).SingleOrDefault(),
            Is.EqualTo(name is null ? null : $"10.0.0.7 {name}"));
    }
}
