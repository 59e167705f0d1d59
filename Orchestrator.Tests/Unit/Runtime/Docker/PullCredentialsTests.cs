using Orchestrator.Core.Images;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class PullCredentialsTests
{
    [TestCase("docker.io", true)]
    [TestCase("registry.test", false)]
    public async Task Credentials_are_sent_only_for_an_image_of_their_registry(string server, bool isSent)
    {
        string? auth = null;
        await using var engine = await FakeEngine.StartAsync(context =>
        {
            if (!context.Request.Path.Value!.EndsWith("/images/create", StringComparison.Ordinal))
                return auth is null ? context.Refuse(404, "No such image") : context.Json("""{"Id":"c1"}""", 201);
            auth = context.Request.Headers["X-Registry-Auth"].ToString();
            return context.Json("""{"status":"Done"}""", 200);
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var header = new RegistryCredentials { User = "user", Server = server }.ToHeader();
        await runtime.PrepareAsync(RuntimeTasks.Task("t1") with { RegistryAuth = header }, default);
        Assert.That(auth, Is.Not.Null);
        Assert.That(RegistryCredentials.Read(auth)?.User, Is.EqualTo(isSent ? "user" : null));
    }
}
