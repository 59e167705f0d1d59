using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Probes;

internal sealed class HealthCheckWarningTests
{
    [TestCase("image: postgres, healthcheck: { test: 'pg_isready || exit 1' }", true)]
    [TestCase("image: 'registry.test:5000/postgis/postgis:17', healthcheck: { test: [CMD, bash, -ec, 'psql | grep 1'] }", true)]
    [TestCase("image: postgres, init: true, healthcheck: { test: 'pg_isready || exit 1' }", false)]
    [TestCase("image: postgres, healthcheck: { test: pg_isready -U postgres }", false)]
    [TestCase("image: postgres, healthcheck: { test: [CMD, psql, -c, 'select 1;'] }", false)]
    [TestCase("image: postgres-exporter, healthcheck: { test: 'check || exit 1' }", false)]
    public async Task A_deployment_warns_if_a_timeout_would_leave_children_to_PostgreSQL(string service, bool warns)
    {
        await using var cluster = await ManifestCluster.StartAsync();
        var outcome = await cluster.RunAsync("stack deploy -d --resolve-image never -c - shop", $"services: {{ db: {{ {service} }} }}");
        Assert.That((outcome.ExitCode, outcome.Error.Contains("crash recovery")), Is.EqualTo((0, warns)), outcome.Error);
    }
}
