using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A change of the table shows in the reviewed file as a change for an ordinary stack.</summary>
public sealed class LookAlikeTests
{
    [Test, Category("Slow")]
    public void Ordinary_stacks_get_the_recorded_values() =>
        Stories.Check("mounts", "look-alikes", text => PlayAsync(text).GetAwaiter().GetResult());

    private static async Task<string> PlayAsync(string text)
    {
        var parts = text.Split("\n== ");
        Assert.That(parts, Has.Length.EqualTo(21));
        var played = new StringBuilder(parts[0]);
        foreach (var part in parts.Skip(1))
        {
            var lines = part.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '>').ToList();
            played.Append("\n== ").AppendJoin('\n', [.. lines, .. (await DeployAsync(lines)).Select(line => $"> {line}")]).Append('\n');
        }
        return played.ToString();
    }

    private static async Task<List<string>> DeployAsync(List<string> lines)
    {
        await using var shop = await CommandCluster.StartAsync();
        var compose = lines.SkipWhile(line => line != "services:");
        shop.Host.Context.Manager = shop.Host.Context.Manager! with
        {
            Streams = new ScriptedNodes((_, request, stream) => ScriptedNodes.SendAsync(stream, ReportOf(((PathStreamRequest)request).Paths[0]))),
        };
        shop.Cluster.ImageVolumesOf = (task, _) =>
        [
            .. from words in lines.Select(line => line.Split(' '))
               where words is ["volume", _, _] && shop.Cluster.State.SpecOf(task).Name == $"shop_{words[1]}"
                   && shop.Cluster.State.DataOf(task).OfUnnamed("", words[2]).BackingRow != MountRow.Temporary
               select new ImageVolume { Path = words[2], EngineName = $"{StableHash.Of(task.Key):x64}" },
        ];
        var output = await shop.SucceedAsync("stack deploy -d --resolve-image never shop", string.Join('\n', compose));
        var state = shop.Cluster.State;
        List<string> result = [.. output.Split('\n').Where(line => line.Contains("warning", StringComparison.OrdinalIgnoreCase))];
        foreach (var service in state.Services.Values.OrderBy(service => service.Spec.Name))
        {
            var nodes = shop.Cluster.NodesOf(service.Id);
            result.Add($"{service.Spec.Name}: {nodes.Length} running on {nodes.Distinct().Count()}");
            result.AddRange(MountValuesMapper.Of(state, service).Select(item => $"  {item.Setting}: {item.Value} ({item.Reason})"));
        }
        return result;

        PathReport ReportOf(string path) => new() { HasAll = lines.Contains($"content {path}"), OnLocalDisk = !lines.Contains($"shared {path}") };
    }
}
