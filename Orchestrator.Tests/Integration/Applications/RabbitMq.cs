namespace Orchestrator.Tests.Integration.Applications;

/// <summary>A quorum queue, under Pika with publisher confirms.</summary>
internal static class RabbitMq
{
    private const string Client = "python $CLIENTS/rabbitmq.py $HOST";

    public static Application Broker { get; } = new()
    {
        Folder = "rabbitmq",
        Images = ["rabbitmq"],
        Services = ["rabbitmq"],
        Update = new("channel_max 100", "channel_max 200", ["rabbitmq"]),
        Volumes = ["app_data"],
        Backup = "swarmnet volume backup app_data",
        Restore = "swarmnet volume restore app_data",
        Prepare = $"{Client} declare",
        Write = $"{Client} publish $N",
        Read = $"{Client} read",
    };
}
