using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Transport;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Transport;

internal sealed class UploadTests
{
    [Test]
    public async Task A_large_upload_that_is_refused_unread_reports_the_reason()
    {
        await using var daemon = await FakeEngine.StartAsync(
            http => http.Refuse(503, "The swarm does not have a leader"));
        using var api = new ApiClient(ApiAddress.Parse(daemon.Endpoint), TimeProvider.System);
        var layers = Enumerable.Repeat<ReadOnlyMemory<byte>>(new byte[1 << 20], 64);

        var error = await Assert.ThrowsAsync<CliException>(() => api.PushImageAsync("app", "a", 1, false, layers, default));
        Assert.That(error!.Message, Does.Contain("leader"));
    }
}
