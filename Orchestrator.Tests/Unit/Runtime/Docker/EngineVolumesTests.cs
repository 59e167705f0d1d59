using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

internal sealed class EngineVolumesTests
{
    [Test]
    public async Task A_copy_is_recognized_although_a_restarted_engine_omits_its_labels_from_a_repeated_creation()
    {
        const string Fields = """ "Name":"data","Driver":"local","Mountpoint":"/" """;
        await using var engine = await FakeEngine.StartAsync(http => http.Request.Method == "POST"
            ? http.Json($$"""{ {{Fields}},"Labels":null }""", 201)
            : http.Json($$"""{ {{Fields}},"Labels":{"{{LabelNames.VolumeId}}":"own"} }"""));
        using var client = engine.Client();
        var volumes = new EngineVolumes(client, new ClusterId("cluster"));
        var copy = new VolumeReference { Name = "data", EngineName = "data", Id = "own" };

        Assert.That(await volumes.CreateAsync(copy, default), Is.EqualTo("/"));
        await Assert.ThrowsAsync<RuntimeException>(() => volumes.CreateAsync(copy with { Id = "other" }, default));
    }
}
