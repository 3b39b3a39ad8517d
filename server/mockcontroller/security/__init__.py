"""Authentication and authorization on the mock's listeners."""

from kafkaproto.kraft.controller_rules.authorizer import Authorizer as Authorizer
from kafkaproto.kraft.controller_rules.authorizer import Decision as Decision
from kafkaproto.kraft.controller_rules.authorizer import Requester as Requester
from kafkaproto.kraft.controller_rules.authorizer import StandardAuthorizer as StandardAuthorizer
from mockcontroller.security.authorizer import authorizer_of as authorizer_of
