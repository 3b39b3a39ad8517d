// A NestJS microservice with two event handlers for each order: one logs the order, and one writes the invoice.
// KafkaJS commits the offset of an order after NestJS has handled that order without an exception.
require("reflect-metadata");
const { Controller, Logger, Module } = require("@nestjs/common");
const { NestFactory } = require("@nestjs/core");
const { Ctx, EventPattern, KafkaRetriableException, ServerKafka } = require("@nestjs/microservices");

class AuditController {
  logger = new Logger(AuditController.name);

  async handleOrder(context) {
    this.logger.log(`Received offset ${context.getMessage().offset} of partition ${context.getPartition()}`);
  }
}

class InvoiceController {
  async handleOrder(context) {
    const { key, value } = context.getMessage();
    // NestJS parses a key in JSON, even with keepBinary.
    const isParsed = key !== null && typeof key === "object" && !Buffer.isBuffer(key);
    const invoice = { key: isParsed ? JSON.stringify(key) : key, value };
    try {
      await context.getProducer().send({ topic: "invoices", acks: -1, messages: [invoice] });
    } catch (error) {
      throw new KafkaRetriableException(error.message);
    }
  }
}

class BillingModule {}

// JavaScript has no syntax for decorators, so these calls apply them.
const controllers = [AuditController, InvoiceController];
for (const controller of controllers) {
  const { prototype } = controller;
  Ctx()(prototype, "handleOrder", 0);
  EventPattern("orders")(prototype, "handleOrder", Object.getOwnPropertyDescriptor(prototype, "handleOrder"));
  Controller()(controller);
}
Module({ controllers })(BillingModule);

// This transport ends the process if the consumer crashes, so that the supervisor restarts the service.
class SupervisedServer extends ServerKafka {
  bindEvents(consumer) {
    consumer.on(consumer.events.CRASH, () => process.exit(1));
    return super.bindEvents(consumer);
  }
}

async function main() {
  const terminated = new Promise((resolve) => process.once("SIGTERM", resolve));
  const strategy = new SupervisedServer({
    client: { clientId: "billing", brokers: ["localhost:9092"] },
    consumer: { groupId: "billing" },
    postfixId: "",
    subscribe: { fromBeginning: true },
    parser: { keepBinary: true },
  });
  const application = await NestFactory.createMicroservice(BillingModule, { strategy });
  await application.listen();
  await terminated;
  await application.close();
}

main().then(
  () => process.exit(0),
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
