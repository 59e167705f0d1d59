using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Leader.Autoscaling;

namespace Orchestrator.Tests.Unit.Autoscaling;

public sealed class PrometheusQueryTests
{
    private const string Scalar = """{"data":{"resultType":"scalar","result":[1,"42"]}}""";

    [TestCase(200, Scalar, "")]
    [TestCase(200, """{"data":{"resultType":"vector","result":[{"value":[1,"4.2e1"]}]}}""", "")]
    [TestCase(200, """{"data":{"resultType":"vector","result":[]}}""", "no series")]
    [TestCase(200, """{"data":{"resultType":"vector","result":[{},{}]}}""", "several series")]
    [TestCase(200, """{"data":{"resultType":"matrix","result":[]}}""", "instant vector")]
    [TestCase(200, """{"data":{"resultType":"scalar","result":[1,"NaN"]}}""", "NaN")]
    [TestCase(200, """{"data":{"resultType":"scalar","result":[1,"+Inf"]}}""", "infinite")]
    [TestCase(200, """{"data":{"resultType":"scalar","result":[1,"-1"]}}""", "negative")]
    [TestCase(200, "<html>", "not the result")]
    [TestCase(400, """{"error":"parse\u001b error"}""", "rejected the query: parse error")]
    [TestCase(401, "", "--prometheus-credentials")]
    public void Only_one_finite_number_is_data(int status, string body, string problem)
    {
        var result = PrometheusResponse.Read(status, Encoding.UTF8.GetBytes(body));
        Assert.That(result.Problem, problem.Length == 0 ? Is.Empty : Does.Contain(problem));
        Assert.That(result.Value, Is.EqualTo(problem.Length == 0 ? 42 : double.NaN));
    }

    [Test]
    public void A_damaged_response_is_a_number_or_a_problem()
    {
        var random = new Random(1);
        for (var round = 0; round < 500; round++)
        {
            var body = Encoding.UTF8.GetBytes(Scalar);
            body[random.Next(body.Length)] = (byte)random.Next(256);
            var result = PrometheusResponse.Read(200, body);
            Assert.That(result.Value >= 0, Is.EqualTo(result.Problem.Length == 0));
        }
    }

    [TestCase("redirect", "redirects are not followed")]
    [TestCase("large", "larger than 64 KiB")]
    [TestCase("slow", "did not respond within 4 s")]
    public async Task A_request_has_limits(string query, string problem)
    {
        var time = new FakeTimeProvider();
        await using var server = await StartAsync(http =>
        {
            if (query == "redirect")
                http.Response.Redirect("/elsewhere");
            if (query != "slow")
                return http.Response.WriteAsync(query == "large" ? new string(' ', 70_000) : "");
            time.Advance(TimeSpan.FromSeconds(4));
            return Task.Delay(Timeout.InfiniteTimeSpan, time, http.RequestAborted);
        });
        using var client = new PrometheusClient(time);
        Assert.That((await client.QueryAsync(SpecOf(server, ""), query, CancellationToken.None)).Problem, Does.Contain(problem));
    }

    [TestCase("a:b", "Basic YTpi")]
    [TestCase("token", "Bearer token")]
    public async Task A_query_is_polled_while_it_is_read_and_its_result_expires(string credentials, string header)
    {
        var (time, plane, seen) = (new FakeTimeProvider(), new ControlPlane(), new List<string>());
        await using var server = await StartAsync(async http =>
        {
            seen.Add($"{http.Request.Path} {(await http.Request.ReadFormAsync())["query"]} {http.Request.Headers.Authorization}");
            await http.Response.WriteAsync(Scalar);
        });
        plane.Apply(Change.Create(new Cluster { Id = new("cluster"), Spec = SpecOf(server, credentials) }));
        var id = plane.AddService("web", 1, spec => spec with { Labels = spec.Labels.Add(AutoscaleOptions.Query.Label, "a+b&c") });
        var (service, poller) = (plane.State.Service(id)!, new PrometheusPoller(plane.Store, time));
        using var client = new PrometheusClient(time);

        Assert.That(poller.Read(service).Problem, Is.Not.Empty);
        await poller.PollAsync(client, CancellationToken.None);
        Assert.That(poller.Read(service).Value, Is.EqualTo(42));
        time.Advance(TimeSpan.FromSeconds(30));
        await poller.PollAsync(client, CancellationToken.None);
        Assert.That(poller.Read(service).Problem, Is.Not.Empty);
        Assert.That(seen, Is.EqualTo([$"/prefix/api/v1/query a+b&c {header}"]));
    }

    private static ClusterSpec SpecOf(WebApplication server, string credentials) => new()
    {
        Labels = StringMap.Empty.Add(PrometheusLabels.Url, $"{server.Urls.First()}/prefix"), PrometheusCredentials = credentials,
    };

    private static async Task<WebApplication> StartAsync(RequestDelegate respond)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var server = builder.Build();
        server.Run(respond);
        await server.StartAsync();
        return server;
    }
}
